// Package numbering is the former name of a part of package retry.
//
// Deprecated: use raftkv/kvclient/retry.
package numbering

import "raftkv/kvclient/retry"

// Window is [retry.Window].
const Window = retry.Window

// Numbers is [retry.Numbers].
type Numbers = retry.Numbers

// Call is [retry.Known].
type Call = retry.Known

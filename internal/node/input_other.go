//go:build !unix

package node

import "io"

// foregroundOnly returns in, because only Unix suspends a background job that reads its terminal.
func foregroundOnly(in io.Reader) io.Reader { return in }

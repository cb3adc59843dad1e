//go:build !linux

package transport

import (
	"syscall"
	"time"
)

// limitUnacked does nothing on systems other than Linux. There, a dead connection ends only when the
// system's own limit for TCP retransmissions is reached.
func limitUnacked(syscall.RawConn, time.Duration) error { return nil }

package transport

import (
	"syscall"
	"time"
)

// tcpUserTimeout is TCP_USER_TIMEOUT, which package syscall lacks on some processors.
const tcpUserTimeout = 0x12

// limitUnacked makes the kernel end a connection if the other machine does not acknowledge
// written bytes within limit.
//
// If a running server gets another IP address, the connections to it are dead, but neither side gets an
// error. TCP sends no keep-alive probes while bytes are unacknowledged, and a write times out only once
// the socket's buffer is full, which takes minutes with heartbeats alone. The connection must be
// closed, because only a new dial resolves the host name again.
func limitUnacked(conn syscall.RawConn, limit time.Duration) error {
	millis := int(min(limit, time.Hour).Milliseconds())
	return conn.Control(func(fd uintptr) {
		// A sandbox can refuse the option. The connection works without it.
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, millis)
	})
}

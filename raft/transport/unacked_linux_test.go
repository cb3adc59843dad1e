package transport

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Loopback loses no packets, so this test only reads the socket option back. In the script
// .ci/container, a running server really gets another IP address.
func TestUnacknowledgedBytesEndAConnectionAfterWriteTimeout(t *testing.T) {
	l, node := listenRaw(t, func(c *Config) { c.WriteTimeout = 7 * time.Second })
	accept(t, l, 1)
	eventually(t, "no connection", func() bool { return node.Connected(2) })
	p := node.peer(2)
	p.mu.Lock()
	conn, isTCP := p.out.(*net.TCPConn)
	p.mu.Unlock()
	require.True(t, isTCP)
	raw, err := conn.SyscallConn()
	require.NoError(t, err)

	var millis int
	require.NoError(t, raw.Control(func(fd uintptr) {
		millis, err = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout)
	}))
	require.NoError(t, err)
	require.Equal(t, 7000, millis)
}

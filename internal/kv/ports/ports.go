// Package ports keeps a test's loopback ports reserved while its servers are down.
//
// The system can hand out a port again as soon as its listener closes. Because go test runs several packages at once, a
// client that keeps calling a stopped server can reach another test's server and disturb both tests. A server that
// restarts can also find its port taken. Use this package wherever a test needs an address after its listener has closed.
package ports

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Listen listens on a free port of 127.0.0.1, and reserves that port until the test ends. Once the listener is closed,
// the port refuses connections, and the test can listen on it again.
//
// The reservation is an idle connection: when Linux picks a free port, it skips any that a connection is using.
func Listen(tb testing.TB) net.Listener {
	tb.Helper()
	listener, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", "127.0.0.1:0")
	require.NoError(tb, err)
	tb.Cleanup(func() { _ = listener.Close() }) // its server has usually closed it already
	dialled, err := new(net.Dialer).DialContext(tb.Context(), "tcp", listener.Addr().String())
	require.NoError(tb, err)
	tb.Cleanup(func() { require.NoError(tb, dialled.Close()) })
	accepted, err := listener.Accept()
	require.NoError(tb, err)
	tb.Cleanup(func() { require.NoError(tb, accepted.Close()) })
	return listener
}

// Reserve returns the address of a reserved port on which nothing listens yet. If the server accepts a listener,
// prefer [Listen].
func Reserve(tb testing.TB) string {
	tb.Helper()
	listener := Listen(tb)
	require.NoError(tb, listener.Close())
	return listener.Addr().String()
}

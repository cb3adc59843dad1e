package rig

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Listen listens on a free port of 127.0.0.1, and reserves that port until the test ends. Otherwise the system could give
// a crashed server's port to another test: our servers and clients would call a stranger, and the crashed server could
// not restart. Once the listener is closed, the port refuses connections, and the test can listen on it again.
//
// The reservation is an idle connection: when Linux picks a free port, it skips any that a connection is using.
// The course imports nothing from the store, so this is a copy of the function in internal/kv/ports.
func Listen(t *testing.T) net.Listener {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() }) // its server has usually closed it already
	dialled, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dialled.Close()) })
	accepted, err := listener.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, accepted.Close()) })
	return listener
}

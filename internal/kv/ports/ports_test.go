package ports

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// requireServes checks that the next connection that the listener accepts is a new client's, and not the reservation.
func requireServes(t *testing.T, listener net.Listener) {
	t.Helper()
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	require.NoError(t, err)
	accepted, err := listener.Accept()
	require.NoError(t, err)
	require.Equal(t, client.LocalAddr().String(), accepted.RemoteAddr().String())
	require.NoError(t, client.Close())
	require.NoError(t, accepted.Close())
}

func TestAServerCanStopAndRestartOnItsPort(t *testing.T) {
	listener := Listen(t)
	address := listener.Addr().String()
	requireServes(t, listener)
	require.NoError(t, listener.Close())

	_, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	require.Error(t, err, "a stopped server must refuse connections")

	listener, err = new(net.ListenConfig).Listen(t.Context(), "tcp", address)
	require.NoError(t, err)
	requireServes(t, listener)
	require.NoError(t, listener.Close())
}

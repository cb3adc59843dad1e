package ports

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Linux draws a listener's port at random from about 7,000. Without the reservation, about 28 of these listeners
// would get the port of a server that is down.
func TestNoOtherListenerGetsAReservedPort(t *testing.T) {
	reserved := map[string]bool{}
	for range 100 {
		reserved[Reserve(t)] = true
	}
	for range 2000 {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		require.NoError(t, err)
		require.NoError(t, listener.Close())
		require.False(t, reserved[listener.Addr().String()], "another listener was given %s", listener.Addr())
	}
}

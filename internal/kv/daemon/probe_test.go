package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProbeTakesAnIPv6Zone(t *testing.T) {
	for _, address := range []string{"[::1%lo]:8080", "http://[::1%lo]:8080", "http://[::1%25lo]:8080"} {
		server, ok := parseServer("http", address)
		require.True(t, ok, address)
		require.Equal(t, "[::1%lo]:8080", server.Host)
	}
}

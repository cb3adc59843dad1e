package transport

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each DNS query is sent from a different port. If the logged reason contained that port, a leader
// would log a line for each heartbeat while the DNS server is down.
func TestFailedLookupsHaveOneReason(t *testing.T) {
	for text, want := range map[string]string{
		"no such host": "cannot look up kv2: no such host",
		"read udp 10.0.0.2:40001->10.0.0.1:53: read: connection refused": "cannot look up kv2: connection refused",
		"read udp [fd00::2]:40002->[fd00::1]:53: i/o timeout":            "cannot look up kv2: i/o timeout",
	} {
		err := &net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Name: "kv2", Server: "10.0.0.1:53", Err: text}}
		require.Equal(t, want, cause(err))
	}
}

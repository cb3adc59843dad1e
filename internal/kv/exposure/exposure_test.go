package exposure

import (
	"crypto/tls"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

func TestOnlyLoopbackNeedsNoCertificate(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "127.8.0.1:1", "[::1]:1", "[::1%lo]:1", "[::ffff:127.0.0.1]:1", "LocalHost:1", "localhost"} {
		require.NoError(t, Check(address, nil, false), address)
	}
	for _, address := range []string{"", ":1", "0.0.0.0:1", "[::]:1", "192.0.2.1:1", "kv.example.com:1", "localhost.example.com:1"} {
		require.ErrorIs(t, Check(address, nil, false), raft.ErrConfig, address)
		require.NoError(t, Check(address, nil, true), address)
		require.NoError(t, Check(address, new(tls.Config), false), address)
	}
}

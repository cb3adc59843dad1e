package transport

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/certs"
)

func TestServerAtAnotherAddressSaysSo(t *testing.T) {
	node := startAlone(t, 1, func(*Config) {})
	_, port, err := net.SplitHostPort(node.Addr().String())
	require.NoError(t, err)
	for _, step := range []struct {
		stored   string
		warnings int
	}{{"127.0.0.1:" + port, 0}, {"localhost:" + port, 0}, {"", 0}, {"127.0.0.1:1", 1}, {"127.0.0.1:1", 1}, {"127.0.0.2:" + port, 2}} {
		node.SetPeers(map[raft.ServerID]string{1: step.stored})
		require.Equal(t, step.warnings, node.log.count("at another address"), step.stored)
	}
}

// The CA and the certificates are replaced after both servers have loaded the old files. The servers
// must use the new files without a restart.
func TestServersTalkUnderANewCA(t *testing.T) {
	dir, next := authority(t), authority(t)
	first, second := load(t, dir, certs.Server(1)), load(t, dir, certs.Server(2))
	for _, name := range []string{"ca.crt", "server-1.pem", "server-2.pem"} {
		require.NoError(t, os.Rename(filepath.Join(next, name), filepath.Join(dir, name)))
	}
	nodes := startNodes(t, 2, func(c *Config) {
		if c.TLS = first; c.ID == 2 {
			c.TLS = second
		}
	})
	sayUntilHeard(t, nodes[0], nodes[1], 7)
}

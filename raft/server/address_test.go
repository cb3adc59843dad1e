package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// Release 0.4 accepted malformed addresses, so existing logs can contain them.
func TestLogWithMalformedAddressOpens(t *testing.T) {
	config := NodeConfig{
		Identity: NewIdentity("alone", 1, []Member{{ID: 1, Addr: "127.0.0.1:1"}}),
		Dir:      t.TempDir(), Addr: "127.0.0.1:0", ElectionTimeout: 20 * time.Millisecond,
	}
	t.Run("store it", func(t *testing.T) {
		n := openDrained(t, config)
		s := &nodes{t, map[raft.ServerID]*Node{1: n}}
		s.change("server 2 is a learner", func(c raft.Configuration) raft.Configuration {
			c.Learners = []raft.ServerID{2}
			return c.WithAddresses(raft.Address{ID: 2, Addr: "::1:9002"})
		})
	})
	n := openDrained(t, config)
	now, _ := n.Configuration()
	require.Equal(t, "::1:9002", now.Address(2).Addr)
}

package transport

import (
	"testing"

	"github.com/fortytw2/leaktest"
	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// A new server asks and answers, and takes no messages. Nobody remembers its question.
func TestNewServerOnlyAsksAndAnswers(t *testing.T) {
	t.Cleanup(leaktest.Check(t))
	nodes := startNodes(t, 3, func(c *Config) {
		switch c.ID {
		case 1:
			c.Met = func(asker raft.ServerID) []raft.ServerID { return []raft.ServerID{asker, 7} }
			c.CheckStore = func(id raft.ServerID, _ raft.StoreID, _ raft.Index) (bool, error) {
				t.Errorf("server %d has shown a store", id)
				return false, nil
			}
		case 2:
			c.New, c.Peers = true, nil
		case 3:
			c.New, c.Peers, c.Cluster = true, nil, 1<<32
		}
	})
	ask := func(from, to int) (bool, []raft.ServerID, error) {
		isNew, met, _, err := nodes[from-1].AskFounder(t.Context(), raft.ServerID(to), nodes[to-1].Addr().String())
		return isNew, met, err
	}
	isNew, met, err := ask(2, 1)
	require.NoError(t, err)
	require.False(t, isNew)
	require.Equal(t, []raft.ServerID{2, 7}, met)
	isNew, met, err = ask(1, 2)
	require.NoError(t, err)
	require.True(t, isNew)
	require.Empty(t, met)
	_, _, err = ask(2, 3)
	require.EqualError(t, err, "it refuses: server 2 belongs to cluster 00000000000000c1, and server 3 does not")
	_, _, _, err = nodes[1].AskFounder(t.Context(), 3, nodes[0].Addr().String())
	require.EqualError(t, err, "it refuses: server 2 looks for server 3 and has reached server 1")
	eventually(t, "server 2 takes no messages", func() bool {
		return nodes[0].log.count("it refuses: server 2 is new and has not started yet") > 0
	})
}

// A new server knows only the half of the ID that comes from its flags.
func TestNewServerLearnsTheRestOfTheID(t *testing.T) {
	called := make(chan raft.ServerID, 1)
	nodes := startNodes(t, 3, func(c *Config) {
		switch c.ID {
		case 1:
			c.Cluster = 0xa1
		case 2:
			c.New, c.Peers = true, nil
			c.Called = func(by raft.ServerID) {
				if by == 1 && len(called) == 0 {
					called <- by
				}
			}
		}
	})
	for server, want := range map[raft.ServerID]raft.ClusterID{1: 0xa1, 3: 0xc1} {
		isNew, _, cluster, err := nodes[1].AskFounder(t.Context(), server, nodes[server-1].Addr().String())
		require.NoError(t, err)
		require.False(t, isNew)
		require.Equal(t, want, cluster)
	}
	<-called
	eventually(t, "servers that have begun compare the whole ID", func() bool {
		return nodes[0].log.count("belongs to cluster")+nodes[2].log.count("belongs to cluster") > 0
	})
}

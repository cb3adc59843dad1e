package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// stored returns those of the indexes for which the storage still has a snapshot.
func stored(t *testing.T, s storage.Storage, indexes []raft.Index) (have []raft.Index) {
	t.Helper()
	for _, index := range indexes {
		if data, err := s.OpenSnapshot(index); err == nil {
			require.NoError(t, data.Close())
			have = append(have, index)
		}
	}
	return have
}

// The few writes fit into TrailingBytes, so the log is never compacted.
func TestSnapshotsOfAQuietStoreDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files, err := storage.Open(t.TempDir(), storage.Options{Identity: NewIdentity("c", 1, []Member{{ID: 1, Addr: "a:1"}})})
		require.NoError(t, err)
		defer func() { require.NoError(t, files.Close()) }()
		for _, store := range []storage.Storage{timedStorage{FileStorage: files}, mapStores(1)[0]} {
			c := &cluster{t: t, nodes: map[raft.ServerID]*node{}, tail: 1 << 20}
			c.prepare(1, store, 1)
			c.nodes[1].Start(&link{c, 1})
			pass(time.Second)
			var taken []raft.Index
			for range 5 {
				taken = append(taken, writeAndSnapshot(t, c.nodes[1]))
			}
			pass(time.Second)
			have := stored(t, store, taken)
			c.stop()
			require.Equal(t, taken[3:], have)
		}
	})
}

// leaveBehind partitions a follower, and writes so much that it will need a snapshot.
func (c *cluster) leaveBehind() (leader *node, away raft.ServerID) {
	pass(time.Second)
	id := c.leader()
	leader, away = c.nodes[id], id%3+1
	c.cutBoth(away, 1, 2, 3)
	for range 1030 { // more than can be in flight to one follower, so some entries stay unsent
		_, _, err := leader.Submit(c.t.Context(), []byte("missed"))
		require.NoError(c.t, err)
	}
	return leader, away
}

// beginTransfer heals the network just until a follower has replied to the offer of a snapshot.
func (c *cluster) beginTransfer() {
	c.mu.Lock()
	partition := c.cut
	c.cut = nil
	c.watch = func(m raft.Message) {
		if _, ok := m.Body.(raft.InstallSnapshotReply); ok {
			c.cut, c.watch = partition, nil
		}
	}
	c.mu.Unlock()
	pass(time.Second)
}

func TestNoOldSnapshotStaysForAFollowerThatIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, mapStores(3)...)
		leader, away := c.leaveBehind()
		var taken []raft.Index
		for range 5 {
			taken = append(taken, writeAndSnapshot(t, leader))
		}
		require.Equal(t, taken[3:], stored(t, leader.storage, taken))

		c.heal()
		pass(time.Second)
		require.Equal(t, leader.commands(), c.nodes[away].commands())
	})
}

func TestSnapshotStaysWhileAFollowerNeedsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, mapStores(3)...)
		leader, away := c.leaveBehind()
		taken := []raft.Index{writeAndSnapshot(t, leader)}
		c.beginTransfer()
		for range 4 {
			taken = append(taken, writeAndSnapshot(t, leader))
		}
		require.Equal(t, taken[0], leader.SnapshotProgress()[away].Index)
		require.Equal(t, []raft.Index{taken[0], taken[3], taken[4]}, stored(t, leader.storage, taken))

		c.heal()
		pass(time.Second)
		require.Equal(t, leader.commands(), c.nodes[away].commands())
		require.Empty(t, leader.SnapshotProgress())
		require.Equal(t, taken[3:], stored(t, leader.storage, taken))
	})
}

package server

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// slowRemoval is a disk on which each Compact takes a minute.
type slowRemoval struct {
	storage.Storage

	mu   sync.Mutex
	done []raft.Index
}

func (d *slowRemoval) Compact(upTo raft.Index) error {
	time.Sleep(time.Minute)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.done = append(d.done, upTo)
	return d.Storage.Compact(upTo)
}

func (d *slowRemoval) compacted() []raft.Index {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.done)
}

// newSlowRemovals returns the leader of a cluster in which each server has a slowRemoval, and the
// leader's disk.
func newSlowRemovals(t *testing.T) (*node, *slowRemoval) {
	t.Helper()
	disks := make([]*slowRemoval, 3)
	for i := range disks {
		disks[i] = &slowRemoval{Storage: storage.NewMapStorage()}
	}
	c := newCluster(t, disks[0], disks[1], disks[2])
	lead := c.leader()
	return c.nodes[lead], disks[lead-1]
}

// writeAndSnapshot adds a command and takes a snapshot. It returns the index of the command.
func writeAndSnapshot(t *testing.T, n *node) raft.Index {
	t.Helper()
	index, _, err := n.Submit(t.Context(), []byte("command"))
	require.NoError(t, err)
	pass(time.Second)
	require.NoError(t, n.takeSnapshot())
	pass(time.Second)
	return index
}

func TestLeaderGoesOnWhileOldFilesAreRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead, disk := newSlowRemovals(t)
		term := lead.Status().Term
		first := writeAndSnapshot(t, lead)
		writeAndSnapshot(t, lead)
		last := writeAndSnapshot(t, lead)
		require.Empty(t, disk.compacted(), "the writes have waited for the removal")

		pass(3 * time.Minute)
		require.Equal(t, []raft.Index{first, last}, disk.compacted(), "the newest index replaces one that waits")
		require.Equal(t, raft.Leader, lead.Status().State)
		require.Equal(t, term, lead.Status().Term)
	})
}

// After Stop the caller closes the storage, and another process can take the directory.
func TestStopWaitsForARemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead, disk := newSlowRemovals(t)
		index := writeAndSnapshot(t, lead)
		require.NoError(t, lead.Stop())
		require.Equal(t, []raft.Index{index}, disk.compacted())
	})
}

// A follower gets one snapshot after the other while its state machine is busy. The state machine must
// be able to open each of them later, and after that only the two newest snapshots stay.
func TestUnreadSnapshotsAreNotPruned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, mapStores(3)...)
		id := c.leader()
		lead, slow := c.nodes[id], c.nodes[id%3+1]
		pass(time.Second)
		hold := make(chan struct{})
		slow.mu.Lock()
		slow.hold = hold
		slow.mu.Unlock()
		var sent []raft.Index
		for range 5 {
			c.cutBoth(id%3+1, 1, 2, 3)
			writeAndSnapshot(t, lead)
			writeAndSnapshot(t, lead)
			c.heal()
			pass(time.Second)
			sent = append(sent, slow.Status().SnapshotIndex)
		}
		require.Len(t, slices.Compact(slices.Clone(sent)), 5)

		close(hold)
		pass(time.Second)
		require.True(t, slow.running(), "%v", slow.Err())
		require.Equal(t, lead.commands(), slow.commands())
		_, err := slow.storage.OpenSnapshot(sent[2])
		require.ErrorIs(t, err, storage.ErrNoSnapshot)
	})
}

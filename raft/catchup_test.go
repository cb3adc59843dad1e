package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// sendingSnapshot returns a leader that has begun to send server 2 a snapshot of 1000 bytes, up
// to index 5. Its MaxBacklogBytes is 100.
func sendingSnapshot(t *testing.T, maxKept uint64) (*ConsensusModule, Snapshot) {
	t.Helper()
	c := plain(1, 3)
	c.MaxBacklogBytes, c.MaxKeptBytes = 100, maxKept
	cm := compacted(t, c)
	writeAndSnapshot(cm, 1)
	fallBack(cm, 2)
	heartbeat(cm)
	require.Equal(t, Index(5), cm.SnapshotProgress()[2].Index)
	return cm, cm.snapshot
}

// writeAndSnapshot commits a command with server 3, and takes a snapshot of 1000 bytes.
func writeAndSnapshot(cm *ConsensusModule, bytes int) {
	stepSaved(cm, Submit{Commands: [][]byte{make([]byte, bytes)}})
	stepSaved(cm, answered(cm, 3))
	cm.Step(Applied{cm.commitIndex})
	stepSaved(cm, SnapshotStored{snapshotAt(cm.commitIndex, 1, 1000)})
}

func TestKeptLogGrowsWithTheSnapshot(t *testing.T) {
	cm, s := sendingSnapshot(t, 0)
	stepSaved(cm, wants(cm, 2, s, 300, 0))
	writeAndSnapshot(cm, 1000)
	heartbeat(cm)
	require.Equal(t, s.Index+1, cm.log.first, "as much log as the snapshot is large stays")
	require.Equal(t, map[ServerID]SnapshotProgress{2: {Index: 5, Size: 1000, Received: 300, KeepLimit: 1100}}, cm.SnapshotProgress())

	writeAndSnapshot(cm, 100)
	heartbeat(cm)
	require.Equal(t, SnapshotProgress{Index: 7, Size: 1000, KeepLimit: 100, Restarts: 1}, cm.SnapshotProgress()[2], "but no more")
}

func TestKeptLogStaysWithinItsLimit(t *testing.T) {
	cm, s := sendingSnapshot(t, 500)
	stepSaved(cm, wants(cm, 2, s, 300, 0))
	writeAndSnapshot(cm, 400)
	require.Equal(t, s.Index+1, cm.log.first)
	writeAndSnapshot(cm, 200)
	require.Equal(t, cm.commitIndex+1, cm.log.first)
}

func TestDeadFollowerKeepsLittleOfTheLog(t *testing.T) {
	cm, _ := sendingSnapshot(t, 0)
	writeAndSnapshot(cm, 200)
	heartbeat(cm)
	require.Equal(t, cm.commitIndex+1, cm.log.first)
	require.Zero(t, cm.SnapshotProgress()[2].Restarts, "it had not begun")
}

// A follower can be silent while it loads the snapshot. It needs the entries afterwards.
func TestLogStaysUntilTheFollowerHasCaughtUp(t *testing.T) {
	cm, s := sendingSnapshot(t, 0)
	stepSaved(cm, wants(cm, 2, s, s.Size, 0))
	writeAndSnapshot(cm, 200)
	stepSaved(cm, wants(cm, 2, s, 0, s.Index))
	require.Empty(t, cm.SnapshotProgress())
	writeAndSnapshot(cm, 200)
	require.Equal(t, s.Index+1, cm.log.first)

	require.Equal(t, cm.commitIndex, stepSaved(cm, answered(cm, 2)).Compact, "then the log goes, without another snapshot")
}

// If more bytes were in flight than the transport can queue, it would drop messages.
func TestWindowIsLimitedInBytes(t *testing.T) {
	cm := settled(t, 3)
	command, first := make([]byte, 1<<20), cm.log.lastIndex()+1
	effects := stepSaved(cm, Submit{Commands: [][]byte{command, command, command, command, command, command}})
	require.Len(t, toFollower(effects), 4)
	require.Len(t, toFollower(stepSaved(cm, matched(cm, 2, first))), 1, "an answer makes room")
}

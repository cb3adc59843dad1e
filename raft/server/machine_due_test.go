package server

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

func TestWhenASnapshotIsDue(t *testing.T) {
	const large = 4 << 20
	for name, tc := range map[string]struct {
		entries, ahead raft.Index
		bytes, size    uint64
		want           bool
	}{
		"too few entries":               {entries: 9},
		"enough entries":                {entries: 10, want: true},
		"more ahead than it would free": {entries: 20, ahead: 21},
		"as many ahead":                 {entries: 20, ahead: 20, want: true},
		"the largest small snapshot":    {entries: 10, size: smallSnapshot, want: true},
		"less than a quarter":           {entries: 10, size: large, bytes: large/4 - 1},
		"a quarter":                     {entries: 10, size: large, bytes: large / 4, want: true},
		"a quarter in too few entries":  {entries: 9, size: large, bytes: large},
	} {
		s := newSnapshots(10)
		s.entries, s.bytes, s.newest = tc.entries, tc.bytes, raft.Snapshot{Index: 1, Size: tc.size}
		require.Equal(t, tc.want, s.due(tc.ahead), name)
	}
}

func TestOnlyTheNewestStoredSnapshotSetsTheThreshold(t *testing.T) {
	fromLeader := raft.Snapshot{Index: 50, Size: 8 << 20}
	for name, tc := range map[string]struct {
		stored raft.Snapshot
		want   bool
	}{
		"dropped or failed":         {},
		"overtaken by the leader's": {stored: raft.Snapshot{Index: 49, Size: 1}},
		"of a state that shrank":    {stored: raft.Snapshot{Index: 51, Size: 1}, want: true},
	} {
		s := newSnapshots(1)
		s.count(&raft.CommitEntry{Kind: raft.EntryCommand, Command: make([]byte, 2<<20)})
		s.count(&raft.CommitEntry{Kind: raft.EntrySnapshot, Installed: &raft.InstalledSnapshot{Snapshot: fromLeader}})
		s.count(&raft.CommitEntry{Kind: raft.EntryCommand})
		s.last.stored = tc.stored
		require.Equal(t, tc.want, s.due(0), name)
	}
}

type panicking struct{ echo }

func (panicking) Apply([]byte) string { panic("a bug in Apply") }

// Otherwise the server would stay the leader, and apply nothing.
func TestPanicOfApplyDoesNotWaitForASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := New(Config{Raft: raft.Config{ID: 1, Configuration: raft.NewConfiguration(1)}, Storage: storage.NewMapStorage()})
		require.NoError(t, err)
		m := newMachine[string](panicking{}, 10)
		m.attach(&Node{Server: s})
		m.snapshots.last = &snapshotJob{done: make(chan struct{})}
		s.commits <- []raft.CommitEntry{commandAt(1, 1)}
		require.PanicsWithValue(t, "a bug in Apply", m.run)
	})
}

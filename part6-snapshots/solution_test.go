package raft_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part6-snapshots"
	"raftkv/rafttest"
	"raftkv/rafttest/part6"
)

// The lab does not give this file, because a student can encode snapshots in another way.

// The story of TestRetryAfterSnapshot, but lastRequestIDPerClient is left out of the snapshots.
// Raft works, all servers agree, and the append is executed twice.
func TestSnapshotWithoutRequestIDs(t *testing.T) {
	forgetful := func(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (part6.Service, rafttest.Effects) {
		if saved, _ := disk.Load(); saved.Snapshot.Index != 0 {
			var fields map[string]json.RawMessage
			require.NoError(t, json.Unmarshal(saved.Snapshot.Data, &fields))
			delete(fields, "LastRequestIDPerClient")
			saved.Snapshot.Data, _ = json.Marshal(fields)
			require.NoError(t, disk.Save(raft.Save{
				CurrentTerm: saved.CurrentTerm, VotedFor: saved.VotedFor,
				Snapshot: saved.Snapshot, FirstIndex: saved.Snapshot.Index + 1, Entries: saved.Entries,
			}))
		}
		return part6.NewService(id, peerIDs, disk)
	}
	c := rafttest.NewKV(t, 3, forgetful)
	x := retryAfterSnapshot(c)
	t.Logf("put x foo, append x bar: x is %q", x)
	require.Equal(t, "foobarbar", x)
	require.Error(t, c.Linearizable())
}

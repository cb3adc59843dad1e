package raft_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part6-snapshots"
	"raftkv/rafttest"
	"raftkv/rafttest/part6"
)

// The lab does not give this file, because a student can encode snapshots in another way, and make other choices.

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

// The lab also lets a follower refuse such a request. Ours accepts it.
func TestOurFollowerAcceptsEntriesInsideItsSnapshot(t *testing.T) {
	for prev := range raft.Index(4) {
		cm, _ := raft.NewConsensusModule(2, []raft.ServerID{1, 3}, raft.PersistentState{CurrentTerm: 3, Snapshot: raft.Snapshot{Index: 4, Term: 1}})
		args := raft.AppendEntriesArgs{Term: 3, LeaderID: 1, PrevLogIndex: prev, PrevLogTerm: raft.Term(min(prev, 1))}
		out := cm.Step(raft.Message{From: 1, To: 2, Body: args})
		require.True(t, out.SendAfter[0].Body.(raft.AppendEntriesReply).Success)
	}
}

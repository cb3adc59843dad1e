package kvservice

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest/rig"
	"raftkv/part5-dedup/api"
	raft "raftkv/part7-reads"
)

// fakeRaft confirms every read at once, with the read index 2.
type fakeRaft struct{ Raft }

func (fakeRaft) ReadIndex() <-chan raft.ReadResult {
	answer := make(chan raft.ReadResult, 1)
	answer <- raft.ReadResult{Index: 2}
	return answer
}

// READ-3. Entry 2 is committed, but the store gets it later: as an entry, or in a snapshot.
func TestGetWaitsForTheStore(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		put := Command{Kind: CommandPut, Key: "x", Value: "new", Identity: api.Identity{ClientID: 7, RequestID: 1}}
		for _, entry := range []raft.CommitEntry{
			{Index: 2, Term: 1, Command: put.encode()},
			{Index: 5, Term: 2, Kind: raft.EntrySnapshot, Command: []byte(`{"Data":{"x":"new"}}`)},
		} {
			v := NewVirtual(1, fakeRaft{}, 100)
			v.Apply(raft.CommitEntry{Index: 1, Term: 1, Kind: raft.EntryEmpty})
			answer := v.Start(Command{Kind: CommandGet, Key: "x"})
			_, _, answered := answer()
			require.False(t, answered)
			rig.Wait(t, "apply, which must not block on the result channel", func() { v.Apply(entry) })
			status, result, _ := answer()
			require.Equal(t, api.StatusOK, status)
			require.Equal(t, Result{ResultValue: "new", ResultFound: true}, result)
		}
	})
}

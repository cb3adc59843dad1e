package demo

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice/store"
	"raftkv/raft"
)

// A paused server can forward an old attempt after the client's next write has been executed.
func TestALateAttemptIsShownAsSkipped(t *testing.T) {
	r, state := newReporter(1), store.New()
	first := store.Command{Kind: store.KindPut, Key: "a", Value: "old", ClientID: "ann", RequestID: 1}
	second := store.Command{Kind: store.KindPut, Key: "a", Value: "new", ClientID: "ann", RequestID: 2, AckedThrough: 1}
	for i, c := range []store.Command{{Kind: store.KindSettings, Settings: store.DefaultSettings()}, first, second, first} {
		entry := raft.CommitEntry{Index: raft.Index(i + 1), Term: 1, Command: c.Encode()}
		r.Saved(raft.Save{CurrentTerm: 1, FirstIndex: entry.Index, Entries: []raft.LogEntry{{Term: 1, Command: entry.Command}}})
		applied, err := state.Apply(entry)
		require.NoError(t, err)
		r.Applied(entry, applied, state)
		require.Equal(t, i == 3, r.next.Server.Log[i].Repeated, "entry %d", entry.Index)
	}
}

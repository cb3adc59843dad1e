package loop

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

func TestCommittedEntryCountsAsKeptOnlyOnTheDisk(t *testing.T) {
	s := newServer(t, raft.Config{})
	var in Waiting
	in.AddMessages(raft.Message{Cluster: 7, From: 2, To: 1, Body: raft.AppendEntriesArgs{
		Term: 1, LeaderID: 2, LeaderCommit: 1, Entries: []raft.LogEntry{{Term: 1}, {Term: 1}},
	}})
	effects := s.Round(s.at, in)
	effects.BeforeWrite(s)
	require.EqualValues(t, 1, s.view.Status.CommitIndex)
	require.Zero(t, s.view.Kept, "a crash can still take the entry away")

	next, err := effects.Write(s)
	require.NoError(t, err)
	s.Step(s.at, next...)
	s.round()
	require.EqualValues(t, 1, s.view.Kept, "entry 2 is saved too, but a new leader can still replace it")
}

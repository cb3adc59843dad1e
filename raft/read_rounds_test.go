package raft

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Each read waits only for its own round of heartbeats, and gets the commit index from the time when it
// began.
func TestRoundsOverlap(t *testing.T) {
	cm := settled(t, 3)
	require.Len(t, stepSaved(cm, read(1)).Send, 2)
	first := answered(cm, 2)
	stepSaved(cm, submit("x=1"))
	committed := matched(cm, 3, 2)
	reply := committed.Body.(AppendEntriesReply)
	reply.Round = 0
	committed.Body = reply
	stepSaved(cm, committed)
	require.Equal(t, Index(2), cm.commitIndex)

	require.Len(t, stepSaved(cm, read(2)).Send, 2, "it does not wait for the first round")
	require.Len(t, stepSaved(cm, read(3)).Send, 2)
	assert.Equal(t, []Answer{{Request: 1, Index: 1}}, stepSaved(cm, first).Answers, "this round began before the others came")
	assert.Equal(t, []Answer{{Request: 2, Index: 2}, {Request: 3, Index: 2}}, stepSaved(cm, answered(cm, 2)).Answers,
		"a later round confirms those before it")
}

func TestRoundsUnderWayHaveALimit(t *testing.T) {
	cm := settled(t, 3)
	limit, before := cm.config.MaxInflight, cm.reads.round
	stepSaved(cm, read(0))
	first := answered(cm, 2)
	for request := range RequestID(2 * limit) {
		stepSaved(cm, read(request+1))
	}
	require.Equal(t, before+Round(limit), cm.reads.round)
	require.Len(t, stepSaved(cm, first).Send, 2, "one round for all that wait")

	lost := stepSaved(cm, message(2, 1, AppendEntriesArgs{Term: 2, LeaderID: 2}))
	require.Len(t, lost.Answers, 2*limit, "the reads of all rounds are told")
}

func TestQuestionOfAFollowerCountsAsItsAnswer(t *testing.T) {
	three := NewConfiguration(1, 2, 3)
	leader := Status{ID: 1, State: Leader, Term: 5, CommitIndex: 9, ConfigurationIndex: 4, ConfirmedRound: 1}
	follower := Status{ID: 2, Term: 5, CommitIndex: 4}
	index, ok := leader.ReadIndexFor(follower, three)
	require.True(t, ok)
	require.Equal(t, Index(9), index)

	for name, c := range map[string]struct {
		follower      Status
		configuration Configuration
	}{
		"a later term":               {Status{ID: 2, Term: 6, CommitIndex: 9}, three},
		"an earlier term":            {Status{ID: 2, Term: 4, CommitIndex: 4}, three},
		"an earlier server":          {Status{ID: 2, Term: 5, CommitIndex: 3}, three},
		"two of five":                {follower, NewConfiguration(1, 2, 3, 4, 5)},
		"a learner":                  {follower, Configuration{Voters: []ServerID{1, 3, 4}, Learners: []ServerID{2}}},
		"no majority of the old":     {follower, Configuration{Voters: []ServerID{1, 2, 3}, OldVoters: []ServerID{1, 4, 5}}},
		"a leader that has no vote":  {follower, NewConfiguration(2, 3, 4)},
		"the leader does not double": {Status{ID: 1, Term: 5, CommitIndex: 9}, three},
	} {
		_, ok := leader.ReadIndexFor(c.follower, c.configuration)
		assert.False(t, ok, name)
	}
}

func TestQuestionOfAFollowerNeedsAnOwnEntry(t *testing.T) {
	cm := lead(t, plain(1, 3), PersistentState{CurrentTerm: 1, Entries: entries(1, 1)})
	follower := Status{ID: 2, Term: cm.currentTerm}
	stepSaved(cm, matched(cm, 2, 2))
	_, ok := cm.Status().ReadIndexFor(follower, cm.configuration)
	require.False(t, ok)

	stepSaved(cm, answered(cm, 2))
	index, ok := cm.Status().ReadIndexFor(follower, cm.configuration)
	require.True(t, ok)
	require.Equal(t, Index(3), index)

	cm.becomeFollower(cm.currentTerm, None)
	_, ok = cm.Status().ReadIndexFor(follower, cm.configuration)
	require.False(t, ok, "it has stepped down")
}

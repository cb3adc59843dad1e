package raft

// These tests put one module in situations that a simulated cluster rarely or never reaches. The lab does not
// ship them, because some check choices that a correct solution can make differently.

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// followerWith returns server 1 of three in term 7. It has not voted, and its log entries have the given terms.
func followerWith(terms ...Term) *ConsensusModule {
	var entries []LogEntry
	for _, term := range terms {
		entries = append(entries, LogEntry{Term: term})
	}
	cm, _ := NewConsensusModule(1, []ServerID{2, 3}, PersistentState{CurrentTerm: 7, Entries: entries})
	return cm
}

func TestRuleLaterTermBeatsLongerLog(t *testing.T) {
	cm := followerWith(1, 1, 1)
	cm.Step(Message{2, 1, RequestVoteArgs{Term: 8, CandidateID: 2, LastLogIndex: 2, LastLogTerm: 2}})
	require.Equal(t, ServerID(2), cm.votedFor, "a candidate whose log ends in a later term must get the vote, even if its log is shorter (RV-2)")
}

func TestRuleFollowerCommitsOnlyMatchingEntries(t *testing.T) {
	cm := followerWith(1, 2)
	out := cm.Step(Message{2, 1, AppendEntriesArgs{Term: 7, LeaderID: 2, PrevLogIndex: 1, PrevLogTerm: 1, LeaderCommit: 2}})
	require.Len(t, out.Commit, 1, "the follower must commit only entry 1, because its entry 2 may differ from the leader's (AE-5)")
}

func TestRuleStrayMessagesAreDropped(t *testing.T) {
	cm := followerWith()
	require.Empty(t, cm.Step(Message{2, 3, AppendEntriesArgs{Term: 8, LeaderID: 2}}), "server 1 must ignore a message addressed to server 3")
	require.Empty(t, cm.Step(Message{9, 1, AppendEntriesArgs{Term: 8, LeaderID: 9}}), "a server must ignore a message from outside its cluster")
}

func TestRuleRefusalNamesTheLeader(t *testing.T) {
	const rule = "a follower must refuse a command, and report its term and any leader that it knows"
	cm := followerWith()
	require.EqualError(t, cm.Step(Submit{}).Submitted.Err, "raft: not the leader in term 7; no leader is known", rule)
	cm.Step(Message{2, 1, AppendEntriesArgs{Term: 7, LeaderID: 2}})
	require.EqualError(t, cm.Step(Submit{}).Submitted.Err, "raft: not the leader in term 7; ask server 2", rule)
}

func TestRuleVoteInTheSameTermIsSaved(t *testing.T) {
	out := followerWith().Step(Message{2, 1, RequestVoteArgs{Term: 7, CandidateID: 2}})
	require.Equal(t, Save{CurrentTerm: 7, VotedFor: 2}, out.Save,
		"a vote must be saved even if the term has not changed, or the server could vote again after a crash")
}

func TestRuleOverwrittenEntryIsSaved(t *testing.T) {
	for _, term := range []Term{2, 4} {
		entries := []LogEntry{{Term: term}}
		out := followerWith(3).Step(Message{2, 1, AppendEntriesArgs{Term: 7, LeaderID: 2, Entries: entries}})
		require.Equal(t, entries, out.Save.Entries, "an entry that replaces another must be saved, even if the log's length is unchanged")
	}
}

func TestRuleConflictHintSkipsAWholeTerm(t *testing.T) {
	for _, c := range []struct {
		follower []Term
		next     int
		where    string
	}{
		{[]Term{1, 1}, 3, "just after the end of the follower's log"},
		{[]Term{1, 1, 2, 3, 3, 3}, 4, "at the follower's first entry of term 3, a term that the leader lacks"},
		{[]Term{1, 1, 4, 4, 4, 4}, 5, "just after its own last entry of term 4"},
	} {
		leader := followerWith(1, 1, 4, 4, 5, 5)
		leader.startLeader()
		request := leader.takeEffects().Send[0].Body
		refusal := followerWith(c.follower...).Step(Message{2, 1, request}).SendAfter[0].Body
		leader.Step(Message{2, 1, refusal})
		next, _, _ := leader.Progress(2)
		require.Equal(t, c.next, int(next), "after a refusal from a follower with the terms %v, the leader must resume %s (§5.3)", c.follower, c.where)
	}
}

func TestRuleStatusDescribesTheModule(t *testing.T) {
	cm := followerWith(4, 4, 5)
	cm.Step(Message{2, 1, AppendEntriesArgs{Term: 7, LeaderID: 2, PrevLogIndex: 3, PrevLogTerm: 5, LeaderCommit: 2}})
	want := Status{ID: 1, Term: 7, LeaderID: 2, CommitIndex: 2, LastApplied: 2, SavedIndex: 3, LastIndex: 3, LastTerm: 5}
	require.Equal(t, want, cm.Status(), "Status must report the module's current state")
	_, ok := cm.Entry(0)
	require.False(t, ok, "the log must report no entry at index 0")

	cm.startLeader()
	cm.becomeFollower(8, None)
	_, _, ok = cm.Progress(2)
	require.False(t, ok, "a deposed leader must report no progress for its former followers")
}

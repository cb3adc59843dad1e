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
	cm, _ := NewConsensusModule(1, []ServerID{2, 3})
	cm.currentTerm, cm.log = 7, append(cm.log, entries...)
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

package raft

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// step gives cm an event, and reports at once that its Save is durable. It returns the
// answers to reads.
func step(cm *ConsensusModule, event Event) []ReadResult {
	out := cm.Step(event)
	if out.Save.Needed() {
		return append(out.Reads, step(cm, Saved{cm.log.lastIndex(), cm.currentTerm})...)
	}
	return out.Reads
}

// newLeader returns server 1 of three, which was just elected. Entry 1 is from term 1, and
// entry 2 is its own. It does not know yet that any entry is committed.
func newLeader() *ConsensusModule {
	cm, _ := NewConsensusModule(1, []ServerID{2, 3}, PersistentState{CurrentTerm: 1, Entries: []LogEntry{{Term: 1}}})
	step(cm, ElectionTimeout{})
	step(cm, Message{2, 1, PreVoteReply{Term: 1, VoteGranted: true, AskedTerm: 1, Attempt: 1}})
	step(cm, Message{2, 1, RequestVoteReply{Term: cm.currentTerm, VoteGranted: true, AskedTerm: cm.currentTerm}})
	return cm
}

// answer is the reply of server 2 to a request of a round.
func answer(cm *ConsensusModule, round Round, match Index) Message {
	return Message{2, 1, AppendEntriesReply{Term: cm.currentTerm, Success: true, AskedTerm: cm.currentTerm, MatchIndex: match, Round: round}}
}

// stepRead gives cm a read and then a heartbeat timeout, because a leader can begin the read's
// round at either event. It returns the answers to reads.
func stepRead(cm *ConsensusModule, read Read) []ReadResult {
	return append(step(cm, read), step(cm, HeartbeatTimeout{})...)
}

// READ-1. The leader before it may have committed entry 1, and answered a client. The new leader
// can wait, refuse the read, or give its own entry as the read index. It must not give a lower index.
func TestNoReadBeforeAnOwnEntryIsCommitted(t *testing.T) {
	cm := newLeader()
	before := cm.reads.round
	results := stepRead(cm, Read{ID: 7})
	if len(results) == 1 && results[0].Err != nil { // refused, so the client asks again later
		step(cm, answer(cm, before, 2))
		results = stepRead(cm, Read{ID: 7})
	}
	require.Empty(t, results)
	results = step(cm, answer(cm, cm.reads.round, 1))
	stale := slices.DeleteFunc(slices.Clone(results), func(r ReadResult) bool { return r.Index >= 2 })
	require.Empty(t, stale)
	results = append(results, step(cm, answer(cm, before, 2))...)
	require.Equal(t, []ReadResult{{ID: 7, Index: 2}}, results)
}

// READ-2.
func TestOlderHeartbeatConfirmsNoRead(t *testing.T) {
	cm := newLeader()
	term := cm.currentTerm
	step(cm, answer(cm, cm.reads.round, 2))
	before := cm.reads.round
	require.Empty(t, stepRead(cm, Read{ID: 7}))
	between := cm.reads.round
	require.Empty(t, stepRead(cm, Read{ID: 8}))
	require.Empty(t, step(cm, answer(cm, before, 2)))
	require.Empty(t, step(cm, Message{2, 1, AppendEntriesReply{Term: term, AskedTerm: 1, Round: 9}})) // of an earlier leadership
	require.Equal(t, []ReadResult{{ID: 7, Index: 2}}, step(cm, answer(cm, between, 2)))
	require.Empty(t, step(cm, answer(cm, between, 2)))
	require.Equal(t, []ReadResult{{ID: 8, Index: 2}}, step(cm, Message{3, 1, InstallSnapshotReply{Term: term, AskedTerm: term, Round: cm.reads.round}}))
}

// READ-4.
func TestReadsFailWithTheLeadership(t *testing.T) {
	cm := newLeader()
	step(cm, answer(cm, cm.reads.round, 2))
	step(cm, ContactTimeout{}) // the last quorum check that succeeds
	require.Empty(t, step(cm, Read{ID: 7}))
	failed := &NotLeaderError{Term: cm.currentTerm}
	require.Equal(t, []ReadResult{{ID: 7, Err: failed}}, step(cm, ContactTimeout{}))
	require.Equal(t, []ReadResult{{ID: 8, Err: failed}}, step(cm, Read{ID: 8}))
	require.Empty(t, cm.reads.waiting) // or a later leadership would answer them again
	require.Equal(t, ServerID(1), cm.votedFor)
}

// LEASE-2 and PV-1.
func TestRestartedServerIgnoresCandidatesAtFirst(t *testing.T) {
	cm, out := NewConsensusModule(1, []ServerID{2, 3}, PersistentState{CurrentTerm: 1, Entries: []LogEntry{{Term: 1}}})
	require.Equal(t, RestartTimer, out.Timers[ContactTimer])
	require.Empty(t, cm.Step(Message{2, 1, RequestVoteArgs{Term: 2, LastLogIndex: 1, LastLogTerm: 1}}))
	cm.Step(ContactTimeout{})
	for last := range Index(2) { // a pre-vote compares the logs, and changes nothing
		want := PreVoteReply{Term: 1, VoteGranted: last == 1, AskedTerm: 1, Attempt: 4}
		out = cm.Step(Message{2, 1, PreVoteArgs{Term: 1, Attempt: 4, LastLogIndex: last, LastLogTerm: 1}})
		require.Equal(t, Effects{SendAfter: []Message{{1, 2, want}}}, out)
	}
}

func TestLatePreVoteDoesNotCount(t *testing.T) {
	cm, _ := NewConsensusModule(1, []ServerID{2, 3}, PersistentState{})
	cm.Step(ElectionTimeout{})
	cm.Step(ElectionTimeout{})
	cm.Step(Message{2, 1, PreVoteReply{VoteGranted: true, Attempt: 1}})
	require.Equal(t, PreCandidate, cm.state)
	cm.Step(Message{2, 1, PreVoteReply{VoteGranted: true, Attempt: 2}})
	require.Equal(t, Candidate, cm.state)
}

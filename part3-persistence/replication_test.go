package raft

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// newLeader returns server 1 of three, the leader of term 1. Its log has only its empty
// entry, and the others do not have it yet.
func newLeader() *ConsensusModule {
	cm, _ := NewConsensusModule(1, []ServerID{2, 3}, PersistentState{})
	cm.Step(ElectionTimeout{})
	cm.Step(Saved{cm.log.lastIndex(), cm.currentTerm})
	cm.Step(Message{2, 1, RequestVoteReply{Term: 1, VoteGranted: true, AskedTerm: 1}})
	return cm
}

// Replies can arrive late and twice. An old reply must not move nextIndex back, or the
// leader would send the same entries again and again (LM-04).
func TestOldAnswersChangeNothing(t *testing.T) {
	cm := newLeader()
	cm.Step(Submit{[]byte("x=1")})
	accepted := func(match Index) Message {
		return Message{2, 1, AppendEntriesReply{Term: 1, Success: true, AskedTerm: 1, MatchIndex: match}}
	}
	refused := func(prev Index) Message {
		return Message{2, 1, AppendEntriesReply{Term: 1, AskedTerm: 1, PrevLogIndex: prev}}
	}
	cm.Step(accepted(2))
	for _, old := range []Message{accepted(1), accepted(2), refused(0), refused(1), refused(2), refused(5), accepted(9)} {
		require.Empty(t, cm.Step(old), "%+v", old)
		require.Equal(t, Index(2), cm.matchIndex[2], "matchIndex must stay at the highest index that the follower has acknowledged")
		require.Equal(t, Index(3), cm.nextIndex[2], "nextIndex must stay just after the acknowledged entries")
	}
}

// Figure 8: a majority has entry 1, but the entry is of an older term. Only an entry of the leader's own
// term commits it (LEAD-4). No run of a cluster shows this, because the leader sends both entries at once.
func TestEntryOfAnOlderTermIsNotCommittedByCounting(t *testing.T) {
	cm := newLeader()
	cm.becomeFollower(2, None)
	cm.Step(ElectionTimeout{})
	cm.Step(Saved{cm.log.lastIndex(), cm.currentTerm})
	cm.Step(Message{2, 1, RequestVoteReply{Term: 3, VoteGranted: true, AskedTerm: 3}})
	cm.Step(Saved{cm.log.lastIndex(), cm.currentTerm})
	cm.Step(Message{2, 1, AppendEntriesReply{Term: 3, Success: true, AskedTerm: 3, MatchIndex: 1}})
	require.Equal(t, Index(0), cm.commitIndex, "a leader must not commit an entry of an older term by counting its copies (LEAD-4)")
	cm.Step(Message{2, 1, AppendEntriesReply{Term: 3, Success: true, AskedTerm: 3, MatchIndex: 2}})
	require.Equal(t, Index(2), cm.commitIndex, "a leader must commit an entry of its own term once a majority has it (LEAD-4)")
}

// A message shares its entries with the sender's log. When that log is overwritten, the
// entries in the message must not change.
func TestMessagesKeepTheirEntries(t *testing.T) {
	cm := newLeader()
	cm.Step(Submit{[]byte("x=1")})
	cm.Step(Submit{[]byte("x=2")})
	args := cm.Step(HeartbeatTimeout{}).Send[0].Body.(AppendEntriesArgs)
	before := append([]LogEntry(nil), args.Entries...)
	require.Len(t, before, 3, "a heartbeat must carry all entries that the follower has not acknowledged")

	cm.Step(Message{3, 1, AppendEntriesArgs{
		Term: 2, LeaderID: 3, PrevLogIndex: 1, PrevLogTerm: 1,
		Entries: []LogEntry{{Term: 2, Kind: EntryEmpty}, {Term: 2, Command: []byte("y=1")}},
	}})
	require.Equal(t, Term(2), cm.log[2].Term, "the new leader's entry must replace the conflicting one (AE-3)")
	require.Equal(t, before, args.Entries, "overwriting the log must not change a message that was already sent")
}

// A leader makes a follower's log equal to its own, whatever the follower's log has.
func TestLogsBecomeEqual(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		ours, theirs, terms := randomLogs(random)
		leader := newLeader()
		leader.state, leader.currentTerm, leader.log = Candidate, 99, ours
		leader.savedTerm = 99
		follower := newLeader()
		follower.id, follower.peerIDs = 2, []ServerID{1, 3}
		follower.becomeFollower(98, None)
		follower.log = theirs

		leader.startLeader()
		rounds := 0
		for messages := leader.takeEffects().Send; len(messages) > 0; rounds++ {
			require.Less(t, rounds, 100, "the leader keeps sending requests that the follower refuses")
			require.Equal(t, ServerID(2), messages[0].To)
			answers := follower.Step(messages[0]).SendAfter
			messages = leader.Step(answers[0]).Send
		}
		require.Equal(t, leader.log, follower.log, "the leader must keep retrying until the follower's log matches its own")
		require.LessOrEqual(t, rounds, terms+2, "repairing a log must take about one round trip per conflicting term")
	}
}

// randomLogs returns two logs that two servers can have at the same time, and the number
// of terms in the second log.
func randomLogs(random *rand.Rand) (ours, theirs log, terms int) {
	grow := func(l log, n int, parity Term) log {
		l = append(log(nil), l...)
		for range n {
			term := max(l.lastTerm(), 1) + Term(random.IntN(3))
			if parity < 2 && term%2 != parity { // after the common part no term is in both logs
				term++
			}
			l = append(l, LogEntry{Term: term})
		}
		return l
	}
	common := grow(newLog(nil), random.IntN(6), 2)
	ours, theirs = grow(common, random.IntN(8), 0), grow(common, random.IntN(8), 1)
	seen := map[Term]bool{}
	for _, e := range theirs {
		seen[e.Term] = true
	}
	return ours, theirs, len(seen)
}

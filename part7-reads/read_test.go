package raft

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// testServer is server 1. The tests play its peers, and reply to the requests that it has really sent.
type testServer struct {
	*ConsensusModule
	lastSentTo map[ServerID]Body
}

// step gives cm an event, and immediately reports that its Save is durable. It returns the event's
// effects, with the read results of both steps.
func step(cm testServer, event Event) Effects {
	out := cm.Step(event)
	for _, m := range slices.Concat(out.Send, out.SendAfter) {
		cm.lastSentTo[m.To] = m.Body
	}
	if out.Save.Needed() {
		out.Reads = append(out.Reads, step(cm, Saved{cm.log.lastIndex(), cm.currentTerm}).Reads...)
	}
	return out
}

// stepReplies gives cm these replies in order. It returns the read results.
func stepReplies(cm testServer, replies []Message) (results []ReadResult) {
	for _, reply := range replies {
		results = append(results, step(cm, reply).Reads...)
	}
	return results
}

// yesFrom returns the reply with which a peer grants or accepts the latest request that cm has sent it.
func yesFrom(cm testServer, peer ServerID) Message { return yesTo(cm.lastSentTo[peer], peer) }

// yesToAll returns a peer's replies to all its requests in out, because a leader may send a separate
// heartbeat beside its entries. If out has none, the peer answers its latest request.
func yesToAll(cm testServer, out Effects, peer ServerID) (replies []Message) {
	for _, m := range slices.Concat(out.Send, out.SendAfter) {
		if m.To == peer {
			replies = append(replies, yesTo(m.Body, peer))
		}
	}
	if len(replies) == 0 {
		return []Message{yesFrom(cm, peer)}
	}
	return replies
}

// yesTo returns the reply with which a peer grants or accepts a request.
func yesTo(request Body, peer ServerID) Message {
	reply := Message{From: peer, To: 1}
	switch args := request.(type) {
	case PreVoteArgs:
		reply.Body = PreVoteReply{Term: args.Term, VoteGranted: true, AskedTerm: args.Term, Attempt: args.Attempt}
	case RequestVoteArgs:
		reply.Body = RequestVoteReply{Term: args.Term, VoteGranted: true, AskedTerm: args.Term}
	case AppendEntriesArgs:
		reply.Body = AppendEntriesReply{
			Term: args.Term, Success: true, AskedTerm: args.Term, Round: args.Round,
			PrevLogIndex: args.PrevLogIndex, MatchIndex: args.PrevLogIndex + Index(len(args.Entries)),
		}
	case InstallSnapshotArgs:
		reply.Body = InstallSnapshotReply{Term: args.Term, AskedTerm: args.Term, MatchIndex: args.LastIncludedIndex, Round: args.Round}
	default:
		panic(fmt.Sprintf("server 1 should have sent server %d a request", peer))
	}
	return reply
}

// replicateTo makes these followers accept the leader's requests until they have the entries that are in
// its log at the moment. It returns the read results.
func replicateTo(cm testServer, followers ...ServerID) (results []ReadResult) {
	last := cm.log.lastIndex()
	for _, id := range followers {
		for range last + 1 { // a leader can wait for its next heartbeat, and can send one entry at a time
			out := step(cm, HeartbeatTimeout{})
			results = slices.Concat(results, out.Reads, stepReplies(cm, yesToAll(cm, out, id)))
			if cm.matchIndex[id] >= last || !slices.Contains(cm.peerIDs, id) {
				break
			}
		}
	}
	return results
}

// newPreCandidate returns server 1 of three after an election timeout. It has one entry, from term 1.
func newPreCandidate() testServer {
	module, _ := NewConsensusModule(1, []ServerID{2, 3}, PersistentState{CurrentTerm: 1, Entries: []LogEntry{{Term: 1}}})
	cm := testServer{module, map[ServerID]Body{}}
	step(cm, ContactTimeout{})
	step(cm, ElectionTimeout{})
	return cm
}

// newLeader returns that server just after its election. Entry 2 is its own. It does not know yet that
// any entry is committed.
func newLeader() testServer {
	cm := newPreCandidate()
	step(cm, yesFrom(cm, 2)) // the pre-vote
	step(cm, yesFrom(cm, 2)) // the vote
	return cm
}

// stepRead gives cm a read and then a heartbeat timeout, because a leader can begin the read's
// round at either event. It returns the read results.
func stepRead(cm testServer, read Read) []ReadResult {
	return append(step(cm, read).Reads, step(cm, HeartbeatTimeout{}).Reads...)
}

// READ-1. The previous leader may have committed entry 1 and responded to a client. The new leader
// can wait, refuse the read, or give its own entry as the read index. It must not give a lower index.
func TestNoReadBeforeAnOwnEntryIsCommitted(t *testing.T) {
	cm := newLeader()
	results := stepRead(cm, Read{ID: 7})
	if len(results) == 1 && results[0].Err != nil { // refused, so the client retries later
		replicateTo(cm, 2)
		results = stepRead(cm, Read{ID: 7})
	}
	require.Empty(t, results)

	// Server 3 has an empty log. Its refusal confirms the round, but commits nothing.
	if args := cm.lastSentTo[3].(AppendEntriesArgs); args.PrevLogIndex > 0 {
		refusal := AppendEntriesReply{Term: args.Term, AskedTerm: args.Term, PrevLogIndex: args.PrevLogIndex, ConflictIndex: 1, Round: args.Round}
		results = step(cm, Message{3, 1, refusal}).Reads
	}
	results = append(results, replicateTo(cm, 2)...)
	require.Equal(t, []ReadResult{{ID: 7, Index: 2}}, results, "the read index must cover the leader's own entry")
}

// READ-2.
func TestOlderHeartbeatConfirmsNoRead(t *testing.T) {
	cm := newLeader()
	replicateTo(cm, 2)
	step(cm, Compact{Index: 2}) // so that server 3 needs a snapshot
	before := yesToAll(cm, step(cm, HeartbeatTimeout{}), 2)
	require.Empty(t, step(cm, Read{ID: 7}).Reads)
	heartbeat := step(cm, HeartbeatTimeout{})
	require.Empty(t, heartbeat.Reads)
	between := yesToAll(cm, heartbeat, 2)
	require.Empty(t, stepRead(cm, Read{ID: 8}))
	require.Empty(t, stepReplies(cm, before))
	fromBeforeRestart := AppendEntriesReply{Term: cm.currentTerm, AskedTerm: 1, Round: 9}
	require.Empty(t, step(cm, Message{2, 1, fromBeforeRestart}).Reads)
	require.Equal(t, []ReadResult{{ID: 7, Index: 2}}, stepReplies(cm, between))
	require.Empty(t, stepReplies(cm, between))
	require.Equal(t, []ReadResult{{ID: 8, Index: 2}}, replicateTo(cm, 3))
}

// READ-4.
func TestReadsFailWithTheLeadership(t *testing.T) {
	cm := newLeader()
	replicateTo(cm, 2)
	step(cm, ContactTimeout{}) // the last quorum check that succeeds
	require.Empty(t, step(cm, Read{ID: 7}).Reads)
	for i, event := range []Event{ContactTimeout{}, Read{ID: 8}} {
		results := step(cm, event).Reads
		require.Len(t, results, 1)
		require.Equal(t, ReadID(7+i), results[0].ID)
		var notLeader *NotLeaderError
		require.ErrorAs(t, results[0].Err, &notLeader)
		require.Equal(t, None, notLeader.Leader)
	}
	require.Equal(t, ServerID(1), cm.votedFor)
}

// LEASE-2 and PV-1.
func TestRestartedServerIgnoresCandidatesAtFirst(t *testing.T) {
	cm, out := NewConsensusModule(1, []ServerID{2, 3}, PersistentState{CurrentTerm: 1, Entries: []LogEntry{{Term: 1}}})
	require.Equal(t, RestartTimer, out.Timers[ContactTimer])
	before := cm.Status()
	out = cm.Step(Message{2, 1, RequestVoteArgs{Term: 2, CandidateID: 2, LastLogIndex: 1, LastLogTerm: 1}})
	for _, m := range slices.Concat(out.Send, out.SendAfter) { // a refusal is as good as silence
		require.False(t, m.Body.(RequestVoteReply).VoteGranted)
	}
	cm.Step(ContactTimeout{})
	for last := range Index(2) { // a pre-vote compares the logs, and changes nothing
		want := PreVoteReply{Term: 1, VoteGranted: last == 1, AskedTerm: 1, Attempt: 4}
		out = cm.Step(Message{2, 1, PreVoteArgs{Term: 1, CandidateID: 2, Attempt: 4, LastLogIndex: last, LastLogTerm: Term(last)}})
		require.Equal(t, []Message{{1, 2, want}}, slices.Concat(out.Send, out.SendAfter))
		require.Zero(t, out.Timers)
	}
	require.Equal(t, before, cm.Status())
}

func TestLatePreVoteDoesNotCount(t *testing.T) {
	cm := newPreCandidate()
	late := yesFrom(cm, 2)
	step(cm, ElectionTimeout{})
	step(cm, late)
	require.Equal(t, PreCandidate, cm.state)
	step(cm, yesFrom(cm, 2))
	require.Equal(t, Candidate, cm.state)
}

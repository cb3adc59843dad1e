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

var founders = []ServerID{1, 2, 3}

// moving is the joint configuration of a change from the founders to three other servers.
var moving = Configuration{Voters: []ServerID{4, 5, 6}, OldVoters: founders}

// newServer returns server 1 in term 1, with these entries, after an election timeout.
func newServer(entries ...LogEntry) testServer {
	module, _ := NewConsensusModule(1, founders, PersistentState{CurrentTerm: 1, Entries: entries})
	cm := testServer{module, map[ServerID]Body{}}
	step(cm, ContactTimeout{})
	step(cm, ElectionTimeout{})
	return cm
}

// votes makes these peers grant the pre-vote or the vote that cm has requested.
func votes(cm testServer, from ...ServerID) {
	for _, id := range from {
		step(cm, yesFrom(cm, id))
	}
}

// elect makes server 2 grant first its pre-vote and then its vote.
func elect(cm testServer) { votes(cm, 2, 2) }

// CONF-2. Each decision is tried with one of the two majorities, and then with both.
func TestEveryDecisionNeedsBothMajorities(t *testing.T) {
	for _, order := range [][2][]ServerID{{{2, 3}, {4, 5}}, {{4, 5, 6}, {2}}} {
		one, other := order[0], order[1]
		elected := func() testServer {
			cm := newServer(LogEntry{Term: 1, Kind: EntryConfiguration, Configuration: moving})
			votes(cm, one...)
			require.Equal(t, PreCandidate, cm.state)
			votes(cm, other...)
			votes(cm, one...)
			require.Equal(t, Candidate, cm.state)
			votes(cm, other...)
			require.Equal(t, Leader, cm.state)
			for _, result := range append(step(cm, Read{ID: 7}).Reads, replicateTo(cm, one...)...) {
				require.Error(t, result.Err) // a new leader can refuse the read, but must not confirm it
			}
			require.Zero(t, cm.commitIndex)
			for _, read := range cm.reads.waiting {
				require.False(t, cm.roundConfirmed(read.round))
			}
			return cm
		}
		cm := elected()
		step(cm, ContactTimeout{})
		require.Equal(t, Follower, cm.state)

		cm = elected()
		replicateTo(cm, other...)
		require.Equal(t, Index(2), cm.commitIndex)
		require.Empty(t, cm.reads.waiting)
		require.Equal(t, Configuration{Voters: moving.Voters}, cm.configuration) // CONF-3
	}
}

// CONF-4.
func TestChangesThatAreRefused(t *testing.T) {
	cm := newServer()
	change := func(voters ...ServerID) error { return step(cm, ChangeConfiguration{voters}).ChangeErr }
	require.ErrorAs(t, change(1, 2), new(*NotLeaderError))
	elect(cm)
	require.ErrorIs(t, change(1, 2), ErrChanging) // it has committed nothing in its term
	replicateTo(cm, 2)
	require.ErrorIs(t, change(), ErrNoVoters)
	require.ErrorIs(t, change(1, None), ErrNoVoters)
	require.NoError(t, change(3, 2, 1, 1)) // the same voters
	require.NoError(t, change(1, 2, 3, 9)) // server 9 never answers
	require.Equal(t, Index(1), cm.log.lastIndex())

	require.NoError(t, change(1, 2))
	for range 2 { // C_old,new and C_new
		require.ErrorIs(t, change(1, 3), ErrChanging)
		replicateTo(cm, 2)
	}
	require.Equal(t, []ServerID{2}, cm.peerIDs)
	before := cm.Status()
	step(cm, yesFrom(cm, 3)) // a delayed reply from the removed server
	require.Equal(t, before, cm.Status())
	require.NoError(t, change(1, 3))
}

// A change that still waits for a new server ends with the next request, and with the leadership.
func TestWaitingChangeIsGivenUp(t *testing.T) {
	for _, end := range []Event{ChangeConfiguration{founders}, Message{2, 1, AppendEntriesArgs{Term: 9, LeaderID: 2}}} {
		cm := newServer()
		elect(cm)
		replicateTo(cm, 2)
		step(cm, ChangeConfiguration{[]ServerID{1, 2, 3, 9}})
		require.Contains(t, cm.change.voters, ServerID(9))
		step(cm, end)
		if cm.state != Leader { // a server can also forget the change when it next becomes the leader
			step(cm, ContactTimeout{})
			step(cm, ElectionTimeout{})
			elect(cm)
		}
		require.Empty(t, cm.change.voters)
	}
}

// The configuration of entry 3 is in force, but it is not committed and can still be lost.
func TestSnapshotHasTheConfigurationOfItsIndex(t *testing.T) {
	first := Configuration{Voters: []ServerID{1, 2}}
	cm := newServer(LogEntry{Term: 1, Kind: EntryConfiguration, Configuration: first}, LogEntry{Term: 1},
		LogEntry{Term: 1, Kind: EntryConfiguration, Configuration: moving})
	step(cm, Message{2, 1, AppendEntriesArgs{Term: 1, LeaderID: 2, PrevLogIndex: 3, PrevLogTerm: 1, LeaderCommit: 2}})
	step(cm, Compact{Index: 2})
	require.Equal(t, moving, cm.configuration)
	step(cm, Message{2, 1, AppendEntriesArgs{Term: 2, LeaderID: 2, PrevLogIndex: 2, PrevLogTerm: 1, Entries: []LogEntry{{Term: 2}}}})
	require.Equal(t, first, cm.configuration)
	step(cm, Message{7, 1, InstallSnapshotArgs{Term: 3, LeaderID: 7, LastIncludedIndex: 9, LastIncludedTerm: 3, Configuration: moving}})
	require.Equal(t, moving, cm.configuration)
}

func TestServerNeedsFounders(t *testing.T) {
	_, err := NewServer(4, nil, nil, nil, NewMapStorage(), nil)
	require.Equal(t, ErrNoVoters, err)
}

// CONF-5.
func TestNewServerStartsNoElection(t *testing.T) {
	cm, _ := NewConsensusModule(4, founders, PersistentState{})
	require.Empty(t, cm.Step(ElectionTimeout{}).SendAfter)
}

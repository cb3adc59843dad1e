package raft

import (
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

var founders = []ServerID{1, 2, 3}

// moving is the joint configuration of a change from the founders to three other servers.
var moving = Configuration{Voters: []ServerID{4, 5, 6}, OldVoters: founders}

// has is the reply of a follower that has the whole log of cm, to its latest round.
func has(cm *ConsensusModule, from ServerID) Message {
	return Message{from, 1, AppendEntriesReply{Term: cm.currentTerm, Success: true, AskedTerm: cm.currentTerm, MatchIndex: cm.log.lastIndex(), Round: cm.reads.round}}
}

// newServer returns server 1 in term 1, with these entries, after an election timeout.
func newServer(entries ...LogEntry) *ConsensusModule {
	cm, _ := NewConsensusModule(1, founders, PersistentState{CurrentTerm: 1, Entries: entries})
	step(cm, ElectionTimeout{})
	return cm
}

func preVotes(cm *ConsensusModule, from ...ServerID) {
	for _, id := range from {
		step(cm, Message{id, 1, PreVoteReply{Term: 1, VoteGranted: true, AskedTerm: 1, Attempt: 1}})
	}
}

func votes(cm *ConsensusModule, from ...ServerID) {
	for _, id := range from {
		step(cm, Message{id, 1, RequestVoteReply{Term: cm.currentTerm, VoteGranted: true, AskedTerm: cm.currentTerm}})
	}
}

// CONF-2. Each decision is tried with one of the two majorities, and then with both.
func TestEveryDecisionNeedsBothMajorities(t *testing.T) {
	for _, order := range [][2][]ServerID{{{2, 3}, {4, 5}}, {{4, 5, 6}, {2}}} {
		one, other := order[0], order[1]
		elected := func() *ConsensusModule {
			cm := newServer(LogEntry{Term: 1, Kind: EntryConfiguration, Configuration: moving})
			preVotes(cm, one...)
			require.Equal(t, PreCandidate, cm.state)
			preVotes(cm, other...)
			votes(cm, one...)
			require.Equal(t, Candidate, cm.state)
			votes(cm, other...)
			require.Equal(t, Leader, cm.state)
			step(cm, Read{ID: 7})
			step(cm, HeartbeatTimeout{}) // a leader can begin the round with its next heartbeat
			for _, id := range one {
				require.Empty(t, step(cm, has(cm, id)))
			}
			require.Zero(t, cm.commitIndex)
			require.False(t, cm.roundConfirmed(1))
			return cm
		}
		cm := elected()
		step(cm, ContactTimeout{})
		require.Equal(t, Follower, cm.state)

		cm = elected()
		for _, id := range other {
			step(cm, has(cm, id))
		}
		require.Equal(t, Index(2), cm.commitIndex)
		require.Empty(t, cm.reads.waiting)
		require.Equal(t, Configuration{Voters: moving.Voters}, cm.configuration) // CONF-3
	}
}

// CONF-4.
func TestChangesThatAreRefused(t *testing.T) {
	cm := newServer()
	change := func(voters ...ServerID) error {
		out := cm.Step(ChangeConfiguration{voters})
		step(cm, Saved{cm.log.lastIndex(), cm.currentTerm})
		return out.ChangeErr
	}
	require.Equal(t, &NotLeaderError{Term: 1}, change(1, 2))
	preVotes(cm, 2)
	votes(cm, 2)
	require.Equal(t, ErrChanging, change(1, 2)) // it has committed nothing in its term
	step(cm, has(cm, 2))
	require.Equal(t, ErrNoVoters, change())
	require.Equal(t, ErrNoVoters, change(1, None))
	require.NoError(t, change(3, 2, 1, 1)) // the same voters
	require.NoError(t, change(1, 2, 3, 9)) // server 9 never answers
	require.Equal(t, Index(1), cm.log.lastIndex())

	require.NoError(t, change(1, 2))
	for range 2 { // C_old,new and C_new
		require.Equal(t, ErrChanging, change(1, 3))
		step(cm, has(cm, 2))
	}
	require.Equal(t, []ServerID{2}, cm.peerIDs)
	require.Empty(t, cm.Step(has(cm, 3))) // a late reply of the removed server
	require.NoError(t, change(1, 3))
}

// A change that still waits for a new server ends with the next request, and with the leadership.
func TestWaitingChangeIsGivenUp(t *testing.T) {
	for _, end := range []Event{ChangeConfiguration{founders}, Message{2, 1, AppendEntriesArgs{Term: 9}}} {
		cm := newServer()
		preVotes(cm, 2)
		votes(cm, 2)
		step(cm, has(cm, 2))
		step(cm, ChangeConfiguration{[]ServerID{1, 2, 3, 9}})
		require.Contains(t, cm.change.voters, ServerID(9))
		step(cm, end)
		require.Empty(t, cm.change.voters)
	}
}

// The configuration of entry 3 is in force, but it is not committed and can still be lost.
func TestSnapshotHasTheConfigurationOfItsIndex(t *testing.T) {
	first := Configuration{Voters: []ServerID{1, 2}}
	cm := newServer(LogEntry{Term: 1, Kind: EntryConfiguration, Configuration: first}, LogEntry{Term: 1},
		LogEntry{Term: 1, Kind: EntryConfiguration, Configuration: moving})
	step(cm, Message{2, 1, AppendEntriesArgs{Term: 1, PrevLogIndex: 3, PrevLogTerm: 1, LeaderCommit: 2}})
	step(cm, Compact{Index: 2})
	require.Equal(t, moving, cm.configuration)
	step(cm, Message{2, 1, AppendEntriesArgs{Term: 2, PrevLogIndex: 2, PrevLogTerm: 1, Entries: []LogEntry{{Term: 2}}}})
	require.Equal(t, first, cm.configuration)
	step(cm, Message{7, 1, InstallSnapshotArgs{Term: 3, LastIncludedIndex: 9, LastIncludedTerm: 3, Configuration: moving}})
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

package raft_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part3"
)

// The tests that part 3 of the posts adds, under their own names and in their order.

// start returns a cluster in which all servers have applied 5, 6 and 7, and its leader.
func start(t *testing.T) (*rafttest.Cluster, *rafttest.Server) {
	c := rafttest.New(t, 3, part3.NewNode)
	leader := c.CheckSingleLeader()
	for _, command := range []string{"5", "6", "7"} {
		leader.Submit(command)
	}
	c.WaitAllApplied("5", "6", "7")
	return c, leader
}

func TestCommitAfterCallDrops(t *testing.T) {
	c, leader := start(t)
	c.DropAfter(leader, 0) // the messages with 99 get lost
	leader.Submit("99")
	c.RunFor(30 * time.Millisecond)
	c.Heal()
	c.WaitAllApplied("5", "6", "7", "99")
}

func TestDisconnectLeaderBriefly(t *testing.T) {
	c, leader := start(t)
	c.Isolate(leader)
	c.RunFor(90 * time.Millisecond) // less than an election timeout
	c.Heal()
	c.RunFor(200 * time.Millisecond)
	leader.Submit("8")
	c.WaitAllApplied("5", "6", "7", "8")
}

func TestCrashFollower(t *testing.T) {
	c, leader := start(t)
	c.Crash(c.Others(leader)[0])
	leader.Submit("8")
	c.WaitAllApplied("5", "6", "7", "8")
}

func TestCrashThenRestartFollower(t *testing.T) {
	c, leader := start(t)
	follower := c.Others(leader)[0]
	c.Crash(follower)
	c.Restart(follower)
	c.WaitApplied(follower, "5", "6", "7") // again, from the beginning
}

func TestCrashThenRestartLeader(t *testing.T) {
	c, leader := start(t)
	c.Crash(leader)
	c.WaitForLeader()
	c.Restart(leader)
	c.WaitApplied(leader, "5", "6", "7")
}

func TestCrashThenRestartAll(t *testing.T) {
	c, _ := start(t)
	for _, s := range c.Servers() {
		c.Crash(s)
	}
	for _, s := range c.Servers() {
		c.Restart(s)
	}
	c.WaitAllApplied("5", "6", "7") // from the logs
	c.Submit("8")
	c.WaitAllApplied("5", "6", "7", "8")
}

func TestReplaceMultipleLogEntries(t *testing.T) {
	c, old := start(t)
	c.Isolate(old)
	for _, command := range []string{"21", "22", "23", "24"} {
		old.Submit(command)
	}
	next := c.WaitForLeader()
	next.Submit("8")
	next.Submit("9")
	next.Submit("10").WaitCommitted()
	c.Crash(next) // the next leader must find out from the end where the logs agree
	c.Restart(next)
	c.WaitForLeader()
	c.Heal()
	c.Submit("11")
	c.WaitAllApplied("5", "6", "7", "8", "9", "10", "11")
}

// In the posts, 8 waits here for the next command. Ours begin their terms with an empty
// entry, which commits it.
func TestCrashAfterSubmit(t *testing.T) {
	c, old := start(t)
	eight := old.Submit("8")
	waitForACopy(c, old) // received, but not acknowledged
	c.Crash(old)
	require.False(t, eight.Committed())
	c.WaitForLeader()
	c.WaitAllApplied("5", "6", "7", "8")
	c.Restart(old)
	c.Submit("9")
	c.WaitAllApplied("5", "6", "7", "8", "9")
}

func TestDisconnectAfterSubmit(t *testing.T) {
	c, old := start(t)
	for _, s := range c.Others(old) {
		c.CutOneWay(s, old) // their acknowledgements get lost
	}
	eight := old.Submit("8")
	waitForACopy(c, old)
	c.Isolate(old)
	require.False(t, eight.Committed())
	c.WaitForLeader().Submit("9")
	c.Heal()
	c.WaitAllApplied("5", "6", "7", "8", "9")
}

// waitForACopy waits until a follower has the leader's last entry. A leader can send the entry at
// once, or with its next heartbeat.
func waitForACopy(c *rafttest.Cluster, leader *rafttest.Server) {
	hasCopy := func(s *rafttest.Server) bool { return len(s.Log()) == len(leader.Log()) }
	c.RunUntil(func() bool { return slices.ContainsFunc(c.Others(leader), hasCopy) })
}

func TestBug_StartElectionMissingPersist(t *testing.T) {
	c, leader := start(t)
	candidate := c.Others(leader)[0]
	c.Isolate(candidate)
	c.RunFor(1200 * time.Millisecond) // it starts one election after the other
	requireTermSurvives(t, c, candidate)
}

func TestBug_BecomeFollowerMissingPersist(t *testing.T) {
	c, old := start(t)
	c.Isolate(old)
	next := c.WaitForLeader()
	c.Heal(old)
	c.CutOneWay(next, old) // it hears of the new term from the third server only
	c.RunUntil(func() bool { return old.Status().Term == next.Status().Term })
	requireTermSurvives(t, c, old)
}

func requireTermSurvives(t *testing.T, c *rafttest.Cluster, s *rafttest.Server) {
	term := s.Status().Term
	c.Crash(s)
	c.Restart(s)
	require.Equal(t, term, s.Status().Term, "the term must survive a restart")
}

// The posts call becomeFollower and RequestVote in the three tests that follow. Here
// messages do that.

func TestBecomeFollowerSameTermPreservesVotedFor(t *testing.T) {
	c, leader := start(t)
	voter := voterFor(c, leader)
	c.RunFor(time.Second) // each heartbeat makes it a follower again
	require.Equal(t, leader.ID(), voter.Status().VotedFor)
}

func TestBecomeFollowerHigherTermResetsVotedFor(t *testing.T) {
	c, leader := start(t)
	voter := voterFor(c, leader)
	term := raft.Term(leader.Status().Term) + 1
	require.Zero(t, askForVote(voter, raft.RequestVoteArgs{Term: term})) // its log is empty, so it gets no vote
}

// A candidate receives a vote from its previous election.
func TestStaleVoteReplyIgnored(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	candidate := c.Server(1)
	c.Isolate(candidate)
	c.RunUntil(func() bool { return candidate.Status().Term > 0 })
	old := raft.Term(candidate.Status().Term)
	c.RunUntil(func() bool { return raft.Term(candidate.Status().Term) > old })
	vote := raft.RequestVoteReply{Term: old, VoteGranted: true, AskedTerm: old}
	candidate.Node().Receive(raft.Message{From: 2, To: 1, Body: vote})
	require.Equal(t, "candidate", candidate.Node().Status().State, "a vote from an earlier election must not count")
}

func TestSameTermDoubleVotePrevented(t *testing.T) {
	c, leader := start(t)
	voter := voterFor(c, leader)
	term := raft.Term(leader.Status().Term)
	require.Equal(t, leader.ID(), askForVote(voter, raft.RequestVoteArgs{Term: term, LastLogIndex: 100, LastLogTerm: term}))
}

// voterFor returns a server that has voted for the leader.
func voterFor(c *rafttest.Cluster, leader *rafttest.Server) *rafttest.Server {
	for _, s := range c.Others(leader) {
		if s.Status().VotedFor == leader.ID() {
			return s
		}
	}
	panic("no server has voted for the leader")
}

// askForVote makes a server for which s has not voted ask for its vote. It returns the vote of s after that.
func askForVote(s *rafttest.Server, args raft.RequestVoteArgs) (votedFor int) {
	id := raft.ServerID(s.ID())
	args.CandidateID = id%3 + 1
	if int(args.CandidateID) == s.Status().VotedFor {
		args.CandidateID = args.CandidateID%3 + 1
	}
	s.Node().Receive(raft.Message{From: args.CandidateID, To: id, Body: args})
	return s.Node().Status().VotedFor
}

func TestElectionSafetyStress(t *testing.T) {
	c := rafttest.New(t, 5, part3.NewNode)
	for range 8 {
		old := c.WaitForLeader()
		c.Isolate(old)
		c.WaitForLeader()
		c.Heal()
		c.RunFor(150 * time.Millisecond)
	}
	c.CheckSingleLeader()
}

package judge

import (
	"time"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
)

// The checks of part 1. Parts 2 and 3 use them, too.

func alone(t *T) { t.Cluster(1).CheckSingleLeader() }

func leaderStays(t *T) {
	c := t.Cluster(5)
	first := c.CheckSingleLeader()
	led := first.Status().Term
	c.RunFor(time.Second)
	term := first.Status().Term
	c.RunFor(5 * time.Second)
	t.Want(first.Status().State == "leader" && first.Status().Term == term,
		"Liveness: a leader must stay in office while the network works",
		given("%v is the leader of term %v in a cluster of 5", first, led).
			when("six seconds pass without any fault").
			got("there have been more elections, and %v is now %v", first, standing(first.Status())).
			want("no further election, because its heartbeats keep restarting the followers' election timers"))
	for _, s := range c.Servers() {
		t.Want(s.Status().LeaderID == first.ID() && s.Status().Term == term, "Liveness: every server must know who the leader is",
			given("%v is the leader of term %v", first, term).
				when("five seconds pass without any fault").
				compare(
					equal(s.String()+"'s currentTerm", s.Status().Term, term),
					equal(s.String()+"'s leaderID", who(s.Status().LeaderID), who(first.ID()))))
	}
}

func oneVoteATerm(t *T) {
	s := t.start(3)
	s.vote(2, 1, true)
	s.vote(3, 1, false) // the vote is given
	s.vote(2, 1, true)  // asked again, it is the same vote
	s.heartbeat(2, 1)
	s.vote(3, 1, false) // and a heartbeat does not take it back
	s.vote(3, 2, true)  // a new term, a new vote
	s.vote(2, 1, false) // the old term is over

	s = t.start(3)
	s.heartbeat(2, 5)
	s.vote(3, 4, false) // its vote is free, and this is not the term to give it in

	s = t.start(3)
	s.electionTimeout() // it votes for itself
	s.vote(2, s.term(), false)
	s.heartbeat(2, s.term()) // it has lost the election, not the memory
	s.vote(3, s.term(), false)
}

func votesCounted(t *T) {
	s := t.start(5)
	s.electionTimeout()
	s.granted(2, s.term())
	s.isNotLeader(
		given("server 1 is a candidate in a cluster of 5").when("server 2 votes for it, which makes 2 votes"))
	s.granted(2, s.term())
	s.isNotLeader(
		given("server 1 is a candidate in a cluster of 5").
			when("server 2's vote arrives twice, which still makes 2 votes"))
	s.receive(5, raft.RequestVoteReply{Term: raft.Term(s.term()), AskedTerm: raft.Term(s.term())})
	s.isNotLeader(
		given("server 1 is a candidate with 2 of 5 votes").when("server 5 replies with VoteGranted=false"))
	first := s.term()
	s.electionTimeout()
	// These votes arrive after the first election has ended.
	s.granted(3, first)
	s.granted(4, first)
	s.isNotLeader(
		given("server 1 has started a second election in a cluster of 5").
			when("two delayed votes from its first election arrive"))
	s.granted(3, s.term())
	s.isNotLeader(
		given("server 1 has started a second election in a cluster of 5; server 2 voted for it only in the first").
			when("server 3 votes for it, which makes 2 votes in this term"))
	s.granted(2, s.term())
	s.is("leader",
		given("server 1 has started a second election in a cluster of 5").
			when("servers 3 and 2 vote for it in this term"))

	s = t.start(4)
	s.electionTimeout()
	s.granted(2, s.term())
	s.isNotLeader(
		given("server 1 is a candidate in a cluster of 4").
			when("server 2 votes for it, which makes only half of the votes"))
	s.granted(3, s.term())
	s.is("leader",
		given("server 1 is a candidate in a cluster of 4").when("servers 2 and 3 vote for it"))
}

func newerTermWins(t *T) {
	for _, body := range []raft.Body{
		raft.RequestVoteArgs{Term: 7, CandidateID: 2},
		raft.RequestVoteReply{Term: 7, AskedTerm: 1},
		raft.AppendEntriesArgs{Term: 7, LeaderID: 2},
		raft.AppendEntriesReply{Term: 7, AskedTerm: 1},
	} {
		if _, asksForVote := body.(raft.RequestVoteArgs); asksForVote && t.since("part7") {
			continue // see sticksToLeader
		}
		s := t.start(3)
		s.elect(1)
		s.receive(2, body)
		now := s.node.Status()
		t.Want(now.State == "follower" && now.Term == 7, newerTerms.property,
			s.lastStep.compare(s.termIs(7), s.roleIs("follower")))
	}

	s := t.start(3)
	s.electionTimeout()
	s.heartbeat(2, s.term())
	s.is("follower", s.lastStep)
	leader := s.node.Status().LeaderID
	t.Want(leader == 2, "Roles: a follower must remember who its leader is", s.lastStep.compare(s.leaderIs(2)))

	s.vote(3, 5, true)
	keptLeader, newTerm := s.node.Status().LeaderID == 2, s.lastStep
	told := s.heartbeat(2, 1).tells(2, 5)
	now := s.node.Status()
	if keptLeader && now.LeaderID == 2 && keepsVote(now, 5, 3) {
		t.firstMistake = newMistake(knowsLeader.property, newTerm.got("leaderID is still server 2").want("leaderID is None, because term 5 has no leader yet"))
	}
	t.wantBoth(keepsVote(now, 5, 3), now.Term == 5 && now.LeaderID != 2,
		"Old terms: a heartbeat from an earlier term must change nothing (AE-1)",
		s.lastStep.compare(s.termIs(5), s.voteIs(3), s.leaderIs(0)))
	t.Want(told, "Old terms: a deposed leader must get a reply with the newer term (AE-1)",
		s.lastStep.compare(tellsTerm(s.latest, 2, 5)))
	told = s.vote(2, 4, false).tells(2, 5)
	t.Want(told, "Old terms: a stale candidate must get a reply with the newer term (RV-1)",
		s.lastStep.compare(tellsTerm(s.latest, 2, 5)))
}

func timers(t *T) {
	const restart = rafttest.RestartTimer
	s := t.start(3)
	d := s.vote(2, 2, true)
	t.Want(d.ElectionTimer == restart, "Election timer: granting a vote must restart it (FOL-2)",
		s.lastStep.compare(timerAction("election", d.ElectionTimer, restart)))
	d = s.vote(3, 2, false)
	t.Want(d.ElectionTimer != restart, "Election timer: refusing a vote must not restart it (FOL-2)",
		s.lastStep.compare(timerAction("election", d.ElectionTimer, rafttest.LeaveTimer)))
	d = s.heartbeat(2, 2)
	t.Want(d.ElectionTimer == restart, "Election timer: a message from the leader must restart it (FOL-2)",
		s.lastStep.compare(timerAction("election", d.ElectionTimer, restart)))
	d = s.heartbeat(3, 1)
	t.Want(d.ElectionTimer != restart, "Election timer: a message from a deposed leader must not restart it (FOL-2)",
		s.lastStep.compare(timerAction("election", d.ElectionTimer, rafttest.LeaveTimer)))
	d = s.electionTimeout()
	t.Want(d.ElectionTimer == restart, "Election timer: a candidate must restart it, so that it can retry after a split vote (CAN-4)",
		given("server 1 is a follower").
			when("it starts an election").
			compare(timerAction("election", d.ElectionTimer, restart)).
			explainedIn("part1", "election/1"))

	d = s.granted(2, s.term())
	s.is("leader",
		given("server 1 is a candidate in a cluster of 3").when("server 2 votes for it"))
	reached := map[int]bool{}
	for _, m := range d.SendAfter {
		reached[m.To] = true
	}
	t.Want(d.HeartbeatTimer == restart && reached[2] && reached[3],
		"Heartbeats: a new leader must start sending them immediately (LEAD-1)",
		given("server 1 is a candidate in a cluster of 3").
			when("it wins the election").
			compare(
				sends[raft.AppendEntriesArgs](d, 2),
				sends[raft.AppendEntriesArgs](d, 3),
				timerAction("heartbeat", d.HeartbeatTimer, restart)).
			explainedIn("part1", "election/2"))
	d = s.receive(2, raft.AppendEntriesReply{Term: 9, AskedTerm: raft.Term(s.term())})
	t.Want(d.ElectionTimer == restart && d.HeartbeatTimer == rafttest.StopTimer,
		"Timers: a deposed leader must restart its election timer and stop its heartbeat timer",
		s.lastStep.compare(
			timerAction("election", d.ElectionTimer, restart),
			timerAction("heartbeat", d.HeartbeatTimer, rafttest.StopTimer)))
	// The first vote above came with a new term, and that alone can restart the timer.
	d = s.voteFor(3, 9, 9, 8, true)
	t.Want(d.ElectionTimer == restart, "Election timer: granting a vote must restart it (FOL-2)",
		s.lastStep.compare(timerAction("election", d.ElectionTimer, restart)))
}

// stepsDown is beyond the paper: a leader that a majority does not answer must stop leading.
func stepsDown(t *T) {
	const property = "Quorum check: a leader must step down if, and only if, it stops hearing from a majority"
	c := t.Cluster(5)
	old := c.CheckSingleLeader()
	c.RunFor(time.Second) // all have answered it
	term := old.Status().Term
	other := func(n int) *rafttest.Server { return c.Server((old.ID()+n-1)%5 + 1) }
	c.Crash(other(1))
	c.Crash(other(2))
	c.RunFor(10 * time.Second)
	t.Want(old.Status().State == "leader" && old.Status().Term == term, property,
		given("%v is the leader of term %v in a cluster of 5", old, term).
			when("two followers crash, and ten seconds pass").
			got("%v is %v", old, standing(old.Status())).
			want("it is still the leader of term %v", term))
	c.Crash(other(3))
	c.RunFor(5 * rafttest.ElectionTimeout)
	t.Want(old.Status().State != "leader", property,
		given("%v is the leader of a cluster of 5", old).
			when("three followers crash, and five election timeouts pass").
			got("it is still the leader").
			want("it has stepped down"))

	c = t.Cluster(5)
	old = c.CheckSingleLeader()
	c.RunFor(time.Second)
	for n := range 4 {
		c.CutOneWay(other(n+1), old) // the others hear it, so they elect nobody
	}
	c.RunFor(5 * rafttest.ElectionTimeout)
	t.Want(c.Leader() != old, property,
		given("the leader, %v, can send messages but receives none", old).
			when("five election timeouts pass").
			got("it is still the leader").
			want("it has stepped down"))
}

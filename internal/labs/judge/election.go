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
		"Liveness: a leader that all servers hear stays the leader",
		"%v led term %d; six quiet seconds later it is a %s in term %d", first, led, first.Status().State, first.Status().Term)
	for _, s := range c.Servers() {
		t.Want(s.Status().LeaderID == first.ID() && s.Status().Term == term,
			"Liveness: all servers know the leader",
			"%v leads term %d, but %v takes server %d for the leader of term %d", first, term, s, s.Status().LeaderID, s.Status().Term)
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
	s.isNotLeader("it has two votes of five")
	s.granted(2, s.term())
	s.isNotLeader("two servers of five have voted for it; a doubled reply is one vote")
	s.receive(5, raft.RequestVoteReply{Term: raft.Term(s.term()), AskedTerm: raft.Term(s.term())})
	s.isNotLeader("two of five have voted for it; server 5 has refused")
	first := s.term()
	s.electionTimeout()
	// These votes arrive after the first election has ended.
	s.granted(3, first)
	s.granted(4, first)
	s.isNotLeader("the votes that it has received were given in an earlier term than the one in which it is a candidate")
	s.granted(3, s.term())
	s.isNotLeader("two of five have voted for it in this term; the vote of server 2 was for the election before")
	s.granted(2, s.term())
	s.is("leader", "three of five have voted for it in this term")

	s = t.start(4)
	s.electionTimeout()
	s.granted(2, s.term())
	s.isNotLeader("it has two votes of four, and that is no majority")
	s.granted(3, s.term())
	s.is("leader", "three of four have voted for it")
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
		led := s.term()
		s.receive(2, body)
		now := s.node.Status()
		t.Want(now.State == "follower" && now.Term == 7, "Newer terms win: a server that sees a newer term becomes a follower in it (ALL-2)",
			"server 1 leads term %d and receives %s; now it is a %s in term %d", led, rafttest.Describe(body), now.State, now.Term)
	}

	s := t.start(3)
	s.electionTimeout()
	s.heartbeat(2, s.term())
	s.is("follower", "server 2 leads the term in which it was a candidate (CAN-3)")
	leader := s.node.Status().LeaderID
	t.Want(leader == 2, "A follower knows its leader", "server 2 has sent a heartbeat, and server 1 takes server %d for the leader", leader)

	s.vote(3, 5, true)
	keptLeader := s.node.Status().LeaderID == 2
	told := s.heartbeat(2, 1).tells(2, 5)
	now := s.node.Status()
	if keptLeader && now.LeaderID == 2 && keepsVote(now, 5, 3) {
		t.firstMistake = &mistake{knowsLeader.property, "server 1 follows server 2, and a candidate's request makes it a follower in term 5; that term has no leader yet, but leaderID still names server 2"}
	}
	t.wantBoth(keepsVote(now, 5, 3), now.Term == 5 && now.LeaderID != 2, "Old leaders are refused (AE-1)",
		"server 1 is in term 5 and receives a heartbeat of term 1; now it is in term %d, has voted for %s, and takes %s for the leader", now.Term, who(now.VotedFor), who(now.LeaderID))
	t.Want(told, "An old leader gets a reply with the newer term (AE-1)", "server 1 is in term 5, receives a heartbeat of term 1 from server 2, and does not answer with its term")
	t.Want(s.vote(2, 4, false).tells(2, 5), "An old candidate gets a reply with the newer term (RV-1)",
		"server 1 is in term 5, server 2 asks it for its vote in term 4, and the answer with its term does not come")
}

func timers(t *T) {
	const restart = rafttest.RestartTimer
	s := t.start(3)
	t.Want(s.vote(2, 2, true).ElectionTimer == restart, "Election timer: a vote restarts it (FOL-2)", "server 1 has voted for server 2 and does not restart its timer")
	t.Want(s.vote(3, 2, false).ElectionTimer != restart, "Election timer: a refused vote does not restart it (FOL-2)", "server 1 has refused server 3 its vote, and restarts its timer")
	t.Want(s.heartbeat(2, 2).ElectionTimer == restart, "Election timer: the leader's messages restart it (FOL-2)", "server 1 hears from its leader and does not restart its timer")
	t.Want(s.heartbeat(3, 1).ElectionTimer != restart, "Election timer: an old leader's messages do not restart it (FOL-2)", "server 1 hears from the leader of a term that is over, and restarts its timer")
	t.Want(s.electionTimeout().ElectionTimer == restart, "Election timer: a candidate restarts it (CAN-4)", "server 1 has become a candidate without a timer: if the votes are split, nothing will ever happen")

	d := s.granted(2, s.term())
	s.is("leader", "two of three have voted for it")
	runs := map[bool]string{true: "its heartbeat timer runs", false: "its heartbeat timer does not run"}[d.HeartbeatTimer == restart]
	reached := map[int]bool{}
	for _, m := range d.SendAfter {
		reached[m.To] = true
	}
	t.Want(d.HeartbeatTimer == restart && reached[2] && reached[3], "Heartbeats: a leader sends them at once (LEAD-1)",
		"server 1 has become the leader of three servers, sends %d messages, and %s", len(d.SendAfter), runs)
	d = s.receive(2, raft.AppendEntriesReply{Term: 9, AskedTerm: raft.Term(s.term())})
	t.Want(d.ElectionTimer == restart && d.HeartbeatTimer == rafttest.StopTimer, "Timers: a deposed leader waits like a follower",
		"server 1 led and hears of term 9; its election timer must start and its heartbeat timer stop")
	// The first vote above came with a new term, and that alone can restart the timer.
	t.Want(s.voteFor(3, 9, 9, 8, true).ElectionTimer == restart, "Election timer: a vote restarts it (FOL-2)",
		"server 1 is in term 9 already, votes for server 3 and does not restart its timer")
}

// stepsDown is beyond the paper: a leader that a majority does not answer must stop leading.
func stepsDown(t *T) {
	const property = "A leader steps down if a majority does not answer it, and only then"
	c := t.Cluster(5)
	old := c.CheckSingleLeader()
	c.RunFor(time.Second) // all have answered it
	term := old.Status().Term
	other := func(n int) *rafttest.Server { return c.Server((old.ID()+n-1)%5 + 1) }
	c.Crash(other(1))
	c.Crash(other(2))
	c.RunFor(10 * time.Second)
	t.Want(old.Status().State == "leader" && old.Status().Term == term, property,
		"%v led term %d; with two of its four followers it is a %s in term %d", old, term, old.Status().State, old.Status().Term)
	c.Crash(other(3))
	c.RunFor(5 * rafttest.ElectionTimeout)
	t.Want(old.Status().State != "leader", property, "three of four followers of %v have crashed, and it still leads", old)

	c = t.Cluster(5)
	old = c.CheckSingleLeader()
	c.RunFor(time.Second)
	for n := range 4 {
		c.CutOneWay(other(n+1), old) // the others hear it, so they elect nobody
	}
	c.RunFor(5 * rafttest.ElectionTimeout)
	t.Want(c.Leader() != old, property, "%v hears no server, the others hear its heartbeats, and it still leads", old)
}

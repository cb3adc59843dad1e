package judge

import (
	"time"

	part3 "raftkv/part3-persistence"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The checks of part 7 for pre-vote, the quorum check and leader stickiness: a server that has recently
// heard a leader ignores requests for votes.

func asksFirst(t *T) {
	s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4, VotedFor: 3, Entries: commands(1, 2, 2)})
	for range 2 {
		d := s.timeOut()
		now := s.node.Status()
		t.wantBoth(keepsVote(now, 4, 3), now.Term == 4, "Pre-vote: the term and the vote do not change until a majority has said yes (PV-1)",
			"server 1 was in term 4 and had voted for server 3; after its election timeout it is in term %d and has voted for %s", now.Term, who(now.VotedFor))
		t.Want(d.ElectionTimer == rafttest.RestartTimer, "Election timer: a pre-vote restarts it (CAN-4)", "server 1 asks for pre-votes without a timer: if they get lost, nothing will ever happen")
		for to := 2; to <= 3; to++ {
			args, _ := lastSent[raft.PreVoteArgs](d, to)
			t.Want(args.Term == 4 && args.LastLogIndex == 3 && args.LastLogTerm == 2, "Pre-vote: ask all others, with your present term and the end of your log (PV-1)",
				"server 1 is in term 4, and its log ends with entry 3 of term 2; server %d is sent %s", to, rafttest.Describe(args))
		}
	}
	s.answerPreVote(2, s.preVote, true)
	s.is("candidate", "two of three have said yes to its pre-vote")

	s = t.startEmpty(1)
	s.timeOut()
	s.is("leader", "it is alone, and its own yes is a majority")
}

// preVoteFor asks the server for its pre-vote, and returns its reply; the zero value if there is none.
func (s *scriptedServer) preVoteFor(from, term, lastIndex, lastTerm int) (raft.PreVoteReply, did) {
	d := s.deliver(from, raft.PreVoteArgs{
		Term: raft.Term(term), CandidateID: raft.ServerID(from), Attempt: 7, LastLogIndex: raft.Index(lastIndex), LastLogTerm: raft.Term(lastTerm),
	})
	reply, _ := lastSent[raft.PreVoteReply](d, from)
	return reply, d
}

func answersPreVotes(t *T) {
	for _, votedFor := range []raft.ServerID{raft.None, 3} {
		s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4, VotedFor: votedFor, Entries: commands(1, 2)})
		cause := ""
		if !s.contactRuns {
			cause = "; server 1 has restarted without a contact timer: if startContact sets leaderContact, nothing clears it"
		}
		s.contactTimeout()
		for _, from := range []int{2, 3} {
			reply, d := s.preVoteFor(from, 4, 2, 2)
			t.Want(reply.VoteGranted, "Pre-vote: a pre-vote is for the next term, in which the server has not voted yet (PV-1)",
				"server 1 is in term 4, has voted for %s and hears no leader; server %d has the same term and log, and gets no yes%s", who(int(votedFor)), from, cause)
			t.Want(reply.Term == 4 && reply.AskedTerm == 4 && reply.Attempt == 7, "Pre-vote: a reply has your term, and the Term and Attempt of its request",
				"server 1 is in term 4, is asked with Term=4 Attempt=7, and replies %s", rafttest.Describe(reply))
			now := s.node.Status()
			t.wantBoth(keepsVote(now, 4, int(votedFor)), now.Term == 4 && now.VotedFor == int(votedFor) && d.ElectionTimer == rafttest.LeaveTimer, "Pre-vote: a yes changes no term, no vote and no timer (PV-1)",
				"server 1 was in term 4 and had voted for %s; after its yes it is in term %d and has voted for %s; election timer changed: %t",
				who(int(votedFor)), now.Term, who(now.VotedFor), d.ElectionTimer != rafttest.LeaveTimer)
		}
		for _, end := range [][2]int{{9, 1}, {1, 2}} {
			reply, _ := s.preVoteFor(2, 4, end[0], end[1])
			t.Want(!reply.VoteGranted, "Pre-vote: only a server whose log is up to date gets a yes (PV-1, RV-2)",
				"the log of server 1 ends with entry 2 of term 2, that of server 2 with entry %d of term %d, and server 2 gets a yes", end[0], end[1])
		}
		reply, _ := s.preVoteFor(2, 2, 2, 2)
		t.Want(!reply.VoteGranted && reply.Term == 4, "Pre-vote: a server of an old term gets a no with the newer term (RV-1)",
			"server 1 is in term 4, is asked by a server in term 2, and replies %s", rafttest.Describe(reply))
	}
}

// staysInTerm checks that the server has begun no election.
func (s *scriptedServer) staysInTerm(term int, property, why string) {
	s.t.Want(s.term() == term, property, "server 1 has begun an election for term %d, but %s", s.term(), why)
}

func countsPreVotes(t *T) {
	const property = "Pre-vote: an election needs the yes of a majority, for the present attempt (PV-1)"
	s := t.startEmpty(5)
	s.timeOut()
	first := s.preVote
	s.answerPreVote(2, first, true)
	s.answerPreVote(2, first, true)
	s.staysInTerm(0, property, "two of five have said yes; a duplicate reply counts once")
	s.answerPreVote(3, first, false)
	s.staysInTerm(0, property, "two of five have said yes; server 3 has said no")
	s.timeOut()
	s.answerPreVote(3, s.preVote, true)
	s.staysInTerm(0, property, "only server 3 has said yes to this attempt; the yes of server 2 was for the one before")
	s.answerPreVote(4, first, true)
	s.staysInTerm(0, property, "the yes of server 4 is late, and belongs to the attempt before")
	s.answerPreVote(4, s.preVote, true)
	s.is("candidate", "three of five have said yes to this attempt")
	s.answerPreVote(5, s.preVote, true)
	s.granted(2, s.term())
	s.isNotLeader("two of five have voted for it; a yes to a pre-vote is not a vote")

	s = t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4})
	s.timeOut()
	old := s.preVote
	old.Term--
	s.answerPreVote(2, old, true)
	s.staysInTerm(4, property, "the yes is for an attempt in term 3, before its restart, which had the same number")
	old = s.preVote
	old.Attempt += 5
	s.answerPreVote(2, old, true)
	s.staysInTerm(4, property, "the yes is for an attempt before its restart, which had a higher number")

	s = t.startEmpty(4)
	s.timeOut()
	s.answerPreVote(2, s.preVote, true)
	s.staysInTerm(0, property, "two of four have said yes, and half is not a majority")
	s.answerPreVote(3, s.preVote, true)
	s.is("candidate", "three of four have said yes to its pre-vote")

	s = t.startEmpty(3)
	s.heartbeat(2, 1)
	s.timeOut()
	s.heartbeat(2, 1)
	s.answerPreVote(3, s.preVote, true)
	s.staysInTerm(1, property, "it has heard its leader again, so its pre-vote is over")
}

// ignoresVotes checks that the server grants neither a pre-vote nor a vote, and keeps its term, although
// the candidate has a longer log.
func (s *scriptedServer) ignoresVotes(property, why string) {
	before := s.node.Status()
	reply, _ := s.preVoteFor(3, before.Term, 99, before.Term)
	s.t.Want(!reply.VoteGranted, property, "%s, and says yes to a pre-vote", why)
	vote, _ := lastSent[part3.RequestVoteReply](s.receive(3, part3.RequestVoteArgs{
		Term: part3.Term(before.Term + 1), CandidateID: 3, LastLogIndex: 99, LastLogTerm: part3.Term(before.Term),
	}), 3)
	s.t.Want(!vote.VoteGranted && s.term() == before.Term, property,
		"%s, in term %d; a candidate asks for its vote; vote given: %t, and the term is %d", why, before.Term, vote.VoteGranted, s.term())
}

// votesAgain checks that the server grants votes again after its contact timer has fired.
func (s *scriptedServer) votesAgain(why string) {
	const property = "Stickiness ends with the contact timer, after the minimum election timeout (PV-2)"
	s.t.Want(s.contactRuns, property, "%s, and its contact timer does not run", why)
	s.contactTimeout()
	reply, _ := s.preVoteFor(3, s.term(), 99, s.term())
	s.t.Want(reply.VoteGranted, property, "%s; then its contact timer fires, and a pre-vote still gets no yes", why)
	s.voteFor(3, s.term()+1, 99, s.term(), true)
}

const sticks = "Stickiness: a server that leads, or hears a leader, ignores requests for votes and their term (PV-2)"

func sticksToLeader(t *T) {
	const property = sticks
	s := t.startEmpty(3)
	for range 2 {
		d := s.heartbeat(2, 1)
		t.Want(d.ElectionTimer == rafttest.RestartTimer && d.ContactTimer == rafttest.RestartTimer, "Timers: each message of the leader restarts the election timer and the contact timer (FOL-2, PV-2)",
			"server 1 hears its leader, and does not restart both")
	}
	s.ignoresVotes(property, "server 1 has just heard its leader")
	s.heartbeat(3, 2)
	t.Want(s.term() == 2, "Stickiness is only about requests for votes: a newer leader is followed (ALL-2)", "server 1 hears the leader of term 1, then that of term 2, and is in term %d", s.term())
	s.votesAgain("server 1 has heard a leader")

	s = t.startEmpty(3)
	s.install(2, 1, snapshotOf(5, 1))
	s.ignoresVotes(property, "server 1 has just got a snapshot from its leader")
	s.votesAgain("server 1 has got a snapshot from its leader")

	s = t.startEmpty(3)
	s.win(2)
	s.ignoresVotes(property, "server 1 leads")
}

func sticksAfterRestart(t *T) {
	for _, votedFor := range []raft.ServerID{2, raft.None} {
		s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4, VotedFor: votedFor})
		s.ignoresVotes("A server that has restarted gives no vote for an election timeout: it may have answered a leader just before (LEASE-2)", "server 1 has just restarted")
		s.votesAgain("server 1 has restarted")
	}
}

// keepsLeading checks that the leader passes three quorum checks. Before each quorum check, it calls
// answer, which delivers the followers' replies.
func (s *scriptedServer) keepsLeading(why string, answer func()) {
	for range 3 {
		answer()
		s.t.Want(s.contactRuns, "Quorum check: a leader repeats the check after each election timeout (PV-3)", "server 1 leads, and its contact timer does not run")
		s.contactTimeout()
		s.t.Want(s.leads(), "Quorum check: a leader that a majority answers stays the leader (PV-3)", "%s, and server 1 steps down", why)
	}
}

// stopsLeading checks that the leader steps down within three quorum checks. Before each quorum check,
// it calls answer, which delivers the followers' replies.
func (s *scriptedServer) stopsLeading(property, why string, answer func()) {
	for i := 0; s.leads(); i++ {
		s.t.Want(i < 3, property, "%s, and after three election timeouts server 1 still leads", why)
		answer()
		s.contactTimeout()
	}
}

func checksQuorum(t *T) {
	s := t.startFromDisk(5, raft.PersistentState{CurrentTerm: 1, Entries: commands(1)}) // so that a follower can refuse
	s.win(2, 3)
	term := s.term()
	s.keepsLeading("two of four followers answer", func() { s.confirm(s.last(), 2, 3) })
	s.keepsLeading("two of four followers answer, one of them with a refusal", func() {
		s.confirm(s.last(), 2)
		if request := s.request(4); !s.refuse(4, request, 0) {
			s.accept(4, request)
		}
	})
	s.stopsLeading("Quorum check: a leader steps down if no majority has answered since the last check (PV-3)",
		"only server 2 of four followers still answers, each time twice", func() { s.confirm(s.last(), 2, 2) })
	now := s.node.Status()
	t.wantBoth(keepsVote(now, term, 1), now.Term == term && now.LeaderID != 1, "Quorum check: a leader that steps down keeps its term and its vote, and knows no leader (PV-3)",
		"server 1 led term %d; now it is in term %d, has voted for %s, and treats %s as the leader", term, now.Term, who(now.VotedFor), who(now.LeaderID))
	s.hasStoppedHeartbeats()
	t.Want(s.electionRuns, "Timers: a leader that steps down starts its election timer, as becomeFollower does", "server 1 has stepped down without an election timer, so it starts no election")

	s = t.startEmpty(4)
	s.win(2, 3)
	s.keepsLeading("three of four servers answer, with the leader", func() { s.confirm(s.last(), 2, 3) })
	s.stopsLeading("Quorum check: half of the servers are not a majority (PV-3)", "only server 2 of three followers still answers", func() { s.confirm(s.last(), 2) })

	s = t.startEmpty(1)
	s.timeOut()
	s.keepsLeading("it is the only server", func() {})
}

func returnsQuietly(t *T) {
	c := t.Cluster(3)
	leader := c.CheckSingleLeader()
	c.RunFor(time.Second)
	term, away := leader.Status().Term, c.Others(leader)[0]
	for _, fault := range []func(){func() { c.Isolate(away) }, func() { c.Cut(leader, away) }} {
		fault()
		c.RunFor(2 * time.Second)
		c.Heal()
		c.RunFor(time.Second)
		t.Want(c.Leader() == leader && leader.Status().Term == term, "Liveness: a server that does not hear the leader does not depose it (PV-1, PV-2)",
			"%v led term %d with a majority; %v did not hear it for two seconds, and now %v is a %s in term %d", leader, term, away, leader, leader.Status().State, leader.Status().Term)
	}
}

// deafLeader checks a leader that can send but not receive. Its heartbeats keep the followers from
// electing another leader, so the cluster recovers only if this leader steps down.
func deafLeader(t *T) {
	c := t.Cluster(3)
	old := c.CheckSingleLeader()
	for _, s := range c.Others(old) {
		c.CutOneWay(s, old)
	}
	c.RunFor(5 * rafttest.ElectionTimeout)
	t.Want(old.Status().State != "leader", "Quorum check: a leader that hears no server steps down (PV-3)", "%v hears no server, the others hear its heartbeats, and it still leads", old)
	c.Commit("x=1")
}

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
		t.wantBoth(keepsVote(now, 4, 3), now.Term == 4, "Pre-vote: asking for pre-votes must not change the term or the vote (PV-1)",
			s.lastStep.compare(s.termIs(4), s.voteIs(3)))
		t.Want(d.ElectionTimer == rafttest.RestartTimer,
			"Election timer: asking for pre-votes must restart it, in case the requests are lost (CAN-4)",
			s.lastStep.compare(timerAction("election", d.ElectionTimer, rafttest.RestartTimer)))
		for to := 2; to <= 3; to++ {
			args, _ := lastSent[raft.PreVoteArgs](d, to)
			t.Want(args.Term == 4 && args.LastLogIndex == 3 && args.LastLogTerm == 2, asksBefore.property,
				s.lastStep.compare(
					sends[raft.PreVoteArgs](d, to),
					field("its PreVote", "Term", args.Term, 4),
					field("its PreVote", "LastLogIndex", args.LastLogIndex, 3),
					field("its PreVote", "LastLogTerm", args.LastLogTerm, 2)))
		}
	}
	s.answerPreVote(2, s.preVote, true)
	s.is("candidate",
		given("server 1 has asked for pre-votes in a cluster of 3").when("server 2 grants its pre-vote"))

	s = t.startEmpty(1)
	s.timeOut()
	s.is("leader",
		given("server 1 is the only server, so its own pre-vote and vote are majorities").
			when("its election timer fires"))
}

// preVoteFor asks the server for its pre-vote, and returns its reply; the zero value if there is none.
func (s *scriptedServer) preVoteFor(from, term, lastIndex, lastTerm int) (raft.PreVoteReply, did) {
	d := s.deliver(from, raft.PreVoteArgs{
		Term: raft.Term(term), CandidateID: raft.ServerID(from), Attempt: 7, LastLogIndex: raft.Index(lastIndex), LastLogTerm: raft.Term(lastTerm),
	})
	reply, _ := lastSent[raft.PreVoteReply](d, from)
	return reply, d
}

// grantsPreVote explains why a candidate has not got the pre-vote that it deserves.
func grantsPreVote(d did, candidate int) *mismatch {
	reply, replied := lastSent[raft.PreVoteReply](d, candidate)
	if !replied {
		return unless(false, "it ignores the request", "a PreVoteReply with VoteGranted=true")
	}
	return replyField("VoteGranted", reply.VoteGranted, true)
}

func answersPreVotes(t *T) {
	for _, votedFor := range []raft.ServerID{raft.None, 3} {
		s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4, VotedFor: votedFor, Entries: commands(1, 2)})
		cause := ""
		if !s.contactRuns {
			cause = "Server 1 restarted without a contact timer. If startContact sets leaderContact, nothing ever clears it"
		}
		s.contactTimeout()
		for _, from := range []int{2, 3} {
			reply, d := s.preVoteFor(from, 4, 2, 2)
			t.Want(reply.VoteGranted,
				"Pre-vote: a server with no recent leader must grant a pre-vote if the candidate's log is up to date (PV-1)",
				given("%v; the minimum election timeout (the contact timer) has passed without a leader", s.lastStep.situation).
					when("%v", s.lastStep.event).
					compare(grantsPreVote(d, from)).
					tip(cause))
			t.Want(reply.Term == 4 && reply.AskedTerm == 4 && reply.Attempt == 7,
				"Pre-vote: a reply must carry the server's term, and repeat the request's Term and Attempt",
				s.lastStep.compare(
					replyField("Term", reply.Term, 4),
					replyField("AskedTerm", reply.AskedTerm, 4),
					replyField("Attempt", reply.Attempt, 7)))
			now := s.node.Status()
			t.wantBoth(keepsVote(now, 4, int(votedFor)), now.Term == 4 && now.VotedFor == int(votedFor) && d.ElectionTimer == rafttest.LeaveTimer,
				"Pre-vote: granting one must not change the term, the vote or the election timer (PV-1)",
				s.lastStep.compare(
					s.termIs(4),
					s.voteIs(int(votedFor)),
					timerAction("election", d.ElectionTimer, rafttest.LeaveTimer)))
		}
		for _, end := range [][2]int{{9, 1}, {1, 2}} {
			reply, _ := s.preVoteFor(2, 4, end[0], end[1])
			t.Want(!reply.VoteGranted, "Pre-vote: it must be refused if the candidate's log is not up to date (PV-1, RV-2)",
				s.lastStep.compare(replyField("VoteGranted", reply.VoteGranted, false)))
		}
		reply, _ := s.preVoteFor(2, 2, 2, 2)
		t.Want(!reply.VoteGranted && reply.Term == 4,
			"Pre-vote: a request from an earlier term must be refused, with the newer term in the reply (RV-1)",
			s.lastStep.compare(
				sends[raft.PreVoteReply](s.latest, 2),
				replyField("VoteGranted", reply.VoteGranted, false),
				replyField("Term", reply.Term, 4)))
	}
}

// staysInTerm checks that the server has begun no election.
func (s *scriptedServer) staysInTerm(term int, property string, why occasion) {
	s.t.Want(s.term() == term, property,
		why.got("server 1 starts an election for term %v", s.term()).want("it stays in term %v", term))
}

func countsPreVotes(t *T) {
	const property = "Pre-vote: an election must wait for a majority of pre-votes in the current attempt (PV-1)"
	s := t.startEmpty(5)
	s.timeOut()
	first := s.preVote
	s.answerPreVote(2, first, true)
	s.answerPreVote(2, first, true)
	s.staysInTerm(0, property,
		given("server 1 has asked for pre-votes in a cluster of 5").
			when("server 2's pre-vote arrives twice, which still makes 2"))
	s.answerPreVote(3, first, false)
	s.staysInTerm(0, property,
		given("server 1 has 2 of 5 pre-votes").when("server 3 replies with VoteGranted=false"))
	s.timeOut()
	s.answerPreVote(3, s.preVote, true)
	s.staysInTerm(0, property,
		given("server 1 has begun a second attempt in a cluster of 5; server 2 granted its pre-vote only in the first").
			when("server 3 grants its pre-vote, which makes 2"))
	s.answerPreVote(4, first, true)
	s.staysInTerm(0, property,
		given("server 1 has 2 of 5 pre-votes in its second attempt").
			when("a delayed pre-vote from its first attempt arrives"))
	s.answerPreVote(4, s.preVote, true)
	s.is("candidate",
		given("server 1 has 2 of 5 pre-votes in its second attempt").
			when("server 4 grants its pre-vote for that attempt"))
	s.answerPreVote(5, s.preVote, true)
	s.granted(2, s.term())
	s.isNotLeader(
		given("server 1 has just become a candidate in a cluster of 5").
			when("it receives one delayed pre-vote and one real vote"))

	s = t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4})
	s.timeOut()
	old := s.preVote
	old.Term--
	s.answerPreVote(2, old, true)
	s.staysInTerm(4, property,
		given("server 1 has restarted in term 4 and asked for pre-votes").
			when("a pre-vote from term 3 arrives, with the same Attempt"))
	old = s.preVote
	old.Attempt += 5
	s.answerPreVote(2, old, true)
	s.staysInTerm(4, property,
		given("server 1 has restarted and asked for pre-votes").
			when("a pre-vote from before the restart arrives, with a higher Attempt"))

	s = t.startEmpty(4)
	s.timeOut()
	s.answerPreVote(2, s.preVote, true)
	s.staysInTerm(0, property,
		given("server 1 has asked for pre-votes in a cluster of 4").
			when("server 2 grants its pre-vote, which makes only half"))
	s.answerPreVote(3, s.preVote, true)
	s.is("candidate",
		given("server 1 has asked for pre-votes in a cluster of 4").when("servers 2 and 3 grant theirs"))

	s = t.startEmpty(3)
	s.heartbeat(2, 1)
	s.timeOut()
	s.heartbeat(2, 1)
	s.answerPreVote(3, s.preVote, true)
	s.staysInTerm(1, property,
		given("server 1 asked for pre-votes, but has since heard from its leader").when("a delayed pre-vote arrives"))
}

// ignoresVotes checks that the server grants neither a pre-vote nor a vote, and keeps its term, although
// the candidate has a longer log.
func (s *scriptedServer) ignoresVotes(property, why string) {
	before := s.node.Status()
	reply, _ := s.preVoteFor(3, before.Term, 99, before.Term)
	s.t.Want(!reply.VoteGranted, property,
		given("%v", why).
			when("server 3 asks for its pre-vote").
			compare(replyField("VoteGranted", reply.VoteGranted, false)))
	vote, _ := lastSent[part3.RequestVoteReply](s.receive(3, part3.RequestVoteArgs{
		Term: part3.Term(before.Term + 1), CandidateID: 3, LastLogIndex: 99, LastLogTerm: part3.Term(before.Term),
	}), 3)
	s.t.Want(!vote.VoteGranted && s.term() == before.Term, property,
		given("%v", why).
			when("server 3 asks for its vote in term %v", before.Term+1).
			compare(replyField("VoteGranted", vote.VoteGranted, false), s.termIs(before.Term)))
}

// votesAgain checks that the server grants votes again after its contact timer has fired.
func (s *scriptedServer) votesAgain(why string) {
	const property = "Stickiness: it must end when the contact timer fires, after the minimum election timeout (PV-2)"
	s.t.Want(s.contactRuns, property,
		when("%v", why).got("its contact timer is not running").want("it has started its contact timer"))
	s.contactTimeout()
	reply, _ := s.preVoteFor(3, s.term(), 99, s.term())
	s.t.Want(reply.VoteGranted, property,
		given("%v, and its contact timer has since fired", why).
			when("a server with an up-to-date log asks for its pre-vote").
			compare(grantsPreVote(s.latest, 3)))
	s.voteFor(3, s.term()+1, 99, s.term(), true)
}

const sticks = "Stickiness: a leader, or a server that has just heard from one, must ignore requests for votes (PV-2)"

func sticksToLeader(t *T) {
	const property = sticks
	s := t.startEmpty(3)
	for range 2 {
		d := s.heartbeat(2, 1)
		t.Want(d.ElectionTimer == rafttest.RestartTimer && d.ContactTimer == rafttest.RestartTimer,
			"Timers: every message from the leader must restart the election timer and the contact timer (FOL-2, PV-2)",
			s.lastStep.compare(
				timerAction("election", d.ElectionTimer, rafttest.RestartTimer),
				timerAction("contact", d.ContactTimer, rafttest.RestartTimer)))
	}
	s.ignoresVotes(property, "server 1 has just heard from its leader")
	s.heartbeat(3, 2)
	t.Want(s.term() == 2, "Stickiness: it applies only to requests for votes, so a server must still follow a newer leader (ALL-2)",
		s.lastStep.compare(s.termIs(2)))
	s.votesAgain("server 1 has heard from a leader")

	s = t.startEmpty(3)
	s.install(2, 1, snapshotOf(5, 1))
	s.ignoresVotes(property, "server 1 has just received a snapshot from its leader")
	s.votesAgain("server 1 has received a snapshot from its leader")

	s = t.startEmpty(3)
	s.win(2)
	s.ignoresVotes(property, "server 1 is the leader")
}

func sticksAfterRestart(t *T) {
	for _, votedFor := range []raft.ServerID{2, raft.None} {
		s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4, VotedFor: votedFor})
		s.ignoresVotes("Stickiness: a restarted server must refuse votes for one election timeout, as it may just have answered a leader (LEASE-2)", "server 1 has just restarted")
		s.votesAgain("server 1 has restarted")
	}
}

// keepsLeading checks that the leader passes three quorum checks. Before each quorum check, it calls
// answer, which delivers the followers' replies.
func (s *scriptedServer) keepsLeading(why string, answer func()) {
	for range 3 {
		answer()
		s.t.Want(s.contactRuns, "Quorum check: a leader must keep its contact timer running (PV-3)",
			when("server 1 has just won an election or passed a quorum check").
				got("its contact timer is not running").
				want("it has restarted that timer for the next check"))
		s.contactTimeout()
		s.t.Want(s.leads(), "Quorum check: a leader must stay in office while a majority replies (PV-3)",
			given("server 1 is the leader; %v", why).
				when("its contact timer fires").
				got("it steps down").
				want("it remains the leader"))
	}
}

// stopsLeading checks that the leader steps down within three quorum checks. Before each quorum check,
// it calls answer, which delivers the followers' replies.
func (s *scriptedServer) stopsLeading(property, why string, answer func()) {
	for i := 0; s.leads(); i++ {
		s.t.Want(i < 3, property,
			given("server 1 is the leader; %v", why).
				when("three election timeouts pass").
				got("it is still the leader").
				want("it has stepped down"))
		answer()
		s.contactTimeout()
	}
}

const stepsDownAlone = "Quorum check: a leader must step down if no majority has replied since the last check (PV-3)"

func checksQuorum(t *T) {
	s := t.startFromDisk(5, raft.PersistentState{CurrentTerm: 1, Entries: commands(1)}) // so that a follower can refuse
	s.win(2, 3)
	term := s.term()
	s.keepsLeading("2 of its 4 followers reply to each heartbeat", func() { s.confirm(s.last(), 2, 3) })
	s.keepsLeading("2 of its 4 followers reply, one of them with Success=false", func() {
		s.confirm(s.last(), 2)
		if request := s.request(4); !s.refuse(4, request, 0) {
			s.accept(4, request)
		}
	})
	s.stopsLeading(stepsDownAlone,
		"only 1 of its 4 followers still replies, twice to each heartbeat", func() { s.confirm(s.last(), 2, 2) })
	now, resigns := s.node.Status(), given("server 1 is the leader of term %d", term).when("it fails its quorum check and steps down")
	t.wantBoth(keepsVote(now, term, 1), now.Term == term && now.LeaderID != 1,
		"Quorum check: a leader that steps down must keep its term and its vote, and clear leaderID (PV-3)",
		resigns.compare(s.termIs(term), s.voteIs(1), s.leaderIs(0)))
	s.hasStoppedHeartbeats()
	t.Want(s.electionRuns, "Timers: a leader that steps down must start its election timer, as becomeFollower does",
		resigns.got("its election timer is not running").want("it restarts its election timer"))

	s = t.startEmpty(4)
	s.win(2, 3)
	s.keepsLeading("2 of its 3 followers reply to each heartbeat", func() { s.confirm(s.last(), 2, 3) })
	s.stopsLeading("Quorum check: half of the servers are not a majority (PV-3)", "only 1 of its 3 followers still replies", func() { s.confirm(s.last(), 2) })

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
		t.Want(c.Leader() == leader && leader.Status().Term == term,
			"Liveness: a partitioned server must not depose a working leader (PV-1, PV-2)",
			given("%v is the leader of term %v", leader, term).
				when("%v cannot reach it for two seconds, and then reconnects", away).
				got("%v is %v", leader, standing(leader.Status())).
				want("it is still the leader of term %v", term))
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
	t.Want(old.Status().State != "leader", stepsDownAlone,
		given("the leader, %v, can send messages but receives none", old).
			when("five election timeouts pass").
			got("it is still the leader").
			want("it has stepped down"))
	c.Commit("x=1")
}

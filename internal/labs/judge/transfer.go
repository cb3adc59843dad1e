package judge

import (
	"fmt"
	"time"

	part3 "raftkv/part3-persistence"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// The checks for the optional extra step of part 8, leadership transfer.

// transfer asks the leader to transfer its leadership to the server with the given ID. It returns a
// function that reports whether the leader has sent TimeoutNow to that server since this call.
func (s *scriptedServer) transfer(to int) (told func() bool) {
	sentNow, observe := false, s.after
	s.after = func(d did) {
		observe(d)
		args, ok := lastSent[raft.TimeoutNowArgs](d, to)
		sentNow = sentNow || ok && int(args.Term) == s.term()
	}
	s.event(fmt.Sprint("it is asked to transfer its leadership to server ", to), raft.TransferLeadership{To: raft.ServerID(to)})
	return func() bool { return sentNow }
}

func handsOver(t *T) {
	s := t.startMember()
	s.lead(2)
	told := s.transfer(4)
	t.Want(s.submit("x=1").Index != 0 && !told(), "Transfer: only a voter can take over (HAND-1)",
		given("server 4 is not a voter").
			when("the leader is asked to transfer its leadership to server 4").
			got("it begins the transfer").
			want("it ignores the request and keeps accepting commands"))
	s.confirm(s.last(), 2)

	told = s.transfer(3)
	s.confirm(1, 3)
	t.Want(!told(), "Transfer: the other server must have the whole log first (HAND-1)",
		given("the leader has %v entries, and is transferring its leadership to server 3", s.last()).
			when("server 3 acknowledges only entry 1").
			got("it sends TimeoutNow").
			want("it waits for server 3 to catch up"))
	t.Want(s.submit("x=2").Index == 0, "Transfer: the leader must refuse commands during a transfer (HAND-1)",
		given("the leader is transferring its leadership to server 3").
			when("a client submits a command").
			got("it accepts the command").
			want("it refuses the command"))
	s.answerRounds(s.last(), 3)
	t.Want(told(), "Transfer: the leader must send TimeoutNow once the other server has the whole log (HAND-1)",
		given("the leader is transferring its leadership to server 3").
			when("server 3 acknowledges all %v entries", s.last()).
			got("no TimeoutNow with Term=%v", s.term()).
			want("it sends one to server 3"))
	s.keepsLeading("its TimeoutNow was lost, and server 2 keeps replying", func() { s.confirm(s.last(), 2) })
	t.Want(s.submit("x=3").Index != 0, "Transfer: it must be abandoned after an election timeout (HAND-3)",
		given("server 3 has not taken over for three election timeouts").
			when("a client submits a command").
			got("the leader still refuses it").
			want("it accepts the command"))

	s.transfer(3)
	s.heartbeat(2, s.term()+1)
	s.win(2)
	t.Want(s.submit("x=4").Index != 0, "Transfer: it ends with the leadership (HAND-3)",
		given("server 1 was deposed during a transfer, and has been elected again").
			when("a client submits a command").
			got("it refuses the command").
			want("it accepts the command"))
}

func takesOver(t *T) {
	s := t.startMember()
	s.heartbeat(2, 2)
	s.deliver(3, raft.TimeoutNowArgs{Term: 1, LeaderID: 3})
	s.staysInTerm(2, "Transfer: a TimeoutNow from an earlier term must be ignored (HAND-4)", s.lastStep)
	d := s.deliver(2, raft.TimeoutNowArgs{Term: 2, LeaderID: 2})
	s.is("candidate",
		given("TimeoutNow needs no pre-vote (HAND-2)").when("server 1 receives one from its leader"))
	t.Want(asksForTransfer(d), "Transfer: RequestVote must say that the leader asked for this election (HAND-2)",
		s.lastStep.compare(field("its RequestVote", "Transfer", false, true)))
	s.timeOut()
	t.Want(!asksForTransfer(s.answerPreVote(2, s.preVote, true)),
		"Transfer: only the first election can bypass leader stickiness (HAND-2)",
		given("server 1 did not win the election that TimeoutNow started").
			when("it starts an ordinary election").
			compare(field("its RequestVote", "Transfer", true, false)))

	s = t.startMember()
	s.heartbeat(2, 2)
	s.ignoresVotes("Stickiness still holds for ordinary elections (PV-2)", "server 1 has just heard from its leader")
	vote, _ := lastSent[part3.RequestVoteReply](s.deliver(3, raft.RequestVoteArgs{Term: 3, CandidateID: 3, Transfer: true}), 3)
	t.Want(vote.VoteGranted, "Transfer: stickiness must not block it (HAND-2)",
		given("server 1 has just heard from its leader").
			when("it receives a RequestVote with Transfer=true").
			got("no vote").
			want("it grants its vote"))
}

// asksForTransfer reports whether the server has sent RequestVoteArgs with Transfer.
func asksForTransfer(d did) bool {
	for _, m := range d.SendAfter {
		if args, err := program.DecodeBody(m.Body.(program.Packet).Text, []raft.RequestVoteArgs{{}}); err == nil && args.Transfer {
			return true
		}
	}
	return false
}

// transferEndsLease checks that a transfer ends the leader's lease. It matters only if the student has
// implemented leases, the extra step of part 7.
func transferEndsLease(t *T) {
	const property = "Transfer: it ends the lease for the rest of the term, because the voters no longer wait (LEASE-3)"
	s := t.startMember()
	s.lead(2)
	s.readAt(time.Second)
	s.answerRounds(s.last(), 2)
	s.transfer(2)
	s.answerRounds(s.last(), 2)
	read := s.readAt(time.Second + leaseTime/2)
	t.wantSafe(!s.readAllowed(read), property,
		given("the leader had a lease, and has sent TimeoutNow").
			when("read %v arrives before the LeaseEnd", read).
			compare(stillWaits(read)))
	s.keepsLeading("its TimeoutNow is delayed, and server 3 keeps replying", func() { s.confirm(s.last(), 3) })
	later := time.Second + 4*rafttest.ElectionTimeout
	s.readAt(later)
	s.answerRounds(s.last(), 3)
	read = s.readAt(later + leaseTime/2)
	t.wantSafe(!s.readAllowed(read), property,
		given("the leader has abandoned its transfer, but the TimeoutNow can still arrive").
			when("read %v arrives shortly after a confirmed read", read).
			compare(stillWaits(read)))
}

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
	s.event(fmt.Sprint("an operator asks it to hand over to server ", to), raft.TransferLeadership{To: raft.ServerID(to)})
	return func() bool { return sentNow }
}

func handsOver(t *T) {
	s := t.startMember()
	s.lead(2)
	told := s.transfer(4)
	t.Want(s.submit("x=1").Index != 0 && !told(), "Transfer: only a voter can take over (HAND-1)", "server 4 is not a voter, and server 1 has begun to hand over to it")
	s.confirm(s.last(), 2)

	told = s.transfer(3)
	s.confirm(1, 3)
	t.Want(!told(), "Transfer: the other server must have the whole log first (HAND-1)", "server 3 has one of %d entries, and is sent TimeoutNow", s.last())
	t.Want(s.submit("x=2").Index == 0, "Transfer: the leader accepts no commands during a transfer (HAND-1)", "server 1 hands over to server 3, and takes a command")
	s.answerRounds(s.last(), 3)
	t.Want(told(), "Transfer: when the other server has the whole log, the leader sends it TimeoutNow (HAND-1)", "server 3 has all %d entries, and gets no TimeoutNow with the leader's term", s.last())
	s.keepsLeading("TimeoutNow is lost, server 2 answers", func() { s.confirm(s.last(), 2) })
	t.Want(s.submit("x=3").Index != 0, "Transfer: it ends after an election timeout (HAND-3)", "server 3 has not taken over for three election timeouts, and server 1 still refuses commands")

	s.transfer(3)
	s.heartbeat(2, s.term()+1)
	s.win(2)
	t.Want(s.submit("x=4").Index != 0, "Transfer: it ends with the leadership (HAND-3)", "server 1 was deposed during a transfer, leads again, and refuses commands")
}

func takesOver(t *T) {
	s := t.startMember()
	s.heartbeat(2, 2)
	s.deliver(3, raft.TimeoutNowArgs{Term: 1, LeaderID: 3})
	s.staysInTerm(2, "Transfer: a late TimeoutNow is ignored (HAND-4)", "the TimeoutNow is from a term that is over")
	d := s.deliver(2, raft.TimeoutNowArgs{Term: 2, LeaderID: 2})
	s.is("candidate", "its leader has sent TimeoutNow, and that needs no pre-vote (HAND-2)")
	t.Want(asksForTransfer(d), "Transfer: the requests for votes say that the leader has asked for them (HAND-2)", "server 1 takes over, and its RequestVoteArgs have Transfer=false")
	s.timeOut()
	t.Want(!asksForTransfer(s.answerPreVote(2, s.preVote, true)), "Transfer: only the first election can bypass leader stickiness (HAND-2)",
		"server 1 has not won its election and begins an ordinary one; its RequestVoteArgs have Transfer=true")

	s = t.startMember()
	s.heartbeat(2, 2)
	s.ignoresVotes("Stickiness still holds for ordinary elections (PV-2)", "server 1 has just heard its leader")
	vote, _ := lastSent[part3.RequestVoteReply](s.deliver(3, raft.RequestVoteArgs{Term: 3, CandidateID: 3, Transfer: true}), 3)
	t.Want(vote.VoteGranted, "Transfer: stickiness does not stop it (HAND-2)", "server 1 hears its leader, and gives no vote to a request with Transfer=true")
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
	t.wantSafe(!s.readAllowed(read), property, "server 1 has sent TimeoutNow, and gives read %d its read index without a round", read)
	s.keepsLeading("TimeoutNow is late, server 3 answers", func() { s.confirm(s.last(), 3) })
	later := time.Second + 4*rafttest.ElectionTimeout
	s.readAt(later)
	s.answerRounds(s.last(), 3)
	read = s.readAt(later + leaseTime/2)
	t.wantSafe(!s.readAllowed(read), property, "the transfer has ended, but TimeoutNow can still arrive; server 1 gives read %d its read index without a round", read)
}

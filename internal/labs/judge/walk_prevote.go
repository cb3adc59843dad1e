package judge

import (
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The events of a walk for pre-vote, stickiness and the quorum check.

// startPreVote fires the election timer, and prepares the replies.
func (w *walk) startPreVote() {
	d, may, last := w.timeOut(), w.mayCampaign(), len(w.terms)-1
	w.want(asksBefore, w.term() == w.before.Term, "now it is in term %d", w.term())
	w.preVotes = map[int]bool{1: true}
	for to := 2; to <= w.size; to++ {
		args, asks := lastSent[raft.PreVoteArgs](d, to)
		w.want(whoStands, may || !asks, "it asks for pre-votes")
		w.want(asksBefore, asks && int(args.LastLogIndex) == last && args.LastLogTerm == w.terms[last] || !asks && !(may && w.isVoter(to)),
			"its log has the terms %v, and it sends server %d %s", w.terms[1:], to, rafttest.Describe(args))
		if yes := w.agrees(to); asks {
			w.replies = append(w.replies, lateReply{from: to, term: w.term(), body: raft.PreVoteReply{Term: args.Term, AskedTerm: args.Term, Attempt: args.Attempt, VoteGranted: yes}})
		}
	}
	w.check(d)
}

// hearPreVote delivers the reply to a pre-vote of the current term.
func (w *walk) hearPreVote(from int, reply raft.PreVoteReply) {
	if w.preVotes != nil && reply.VoteGranted && reply.Attempt == w.preVote.Attempt {
		w.preVotes[from] = true
	}
	d := w.deliver(from, reply)
	won, began := w.isQuorum(w.preVotes), w.term() > w.before.Term
	w.want(countsYes, began == won || !began && w.before.State != "precandidate", "%v have said yes to its present attempt, and now it is in term %d", ids(w.preVotes), w.term())
	if began {
		w.checkElection(d)
	} else {
		w.check(d)
	}
}

// askForPreVote delivers the request of a server whose log is up to date.
func (w *walk) askForPreVote() {
	if w.leads() || w.contactRuns && w.before.LeaderID != 0 {
		w.t.origin = origin{"part7", "sticky/1"}
		w.ignoresVotes(sticks, "server 1 leads, or has just heard its leader")
		w.t.origin = origin{}
	} else if !w.contactRuns {
		reply, _ := w.preVoteFor(w.peer(), w.term(), len(w.terms)-1, int(w.terms[len(w.terms)-1]))
		w.want(saysYes, reply.VoteGranted && w.node.Status() == w.before, "it hears no leader, and replies %s", rafttest.Describe(reply))
	}
	w.check(did{})
}

// fireContactTimer lets the minimum election timeout pass. A leader can take three of them to step down.
func (w *walk) fireContactTimer() {
	if !w.t.since("part7") {
		return
	}
	w.want(quorumCheck, w.contactRuns || !w.leads(), "its contact timer does not run")
	if !w.contactRuns {
		return
	}
	w.contactTimeout()
	if n := len(w.quorumChecks); w.before.State == "leader" {
		w.want(quorumCheck, w.leads() || w.isRemoved() || !w.reached(w.heard, w.quorumChecks[n-1]+1), "a majority has answered since the last check, and it steps down")
		w.want(quorumCheck, !w.leads() || n < 3 || w.reached(w.answeredAt, w.quorumChecks[n-3]), "no majority has answered for three checks, and it still leads")
		w.quorumChecks = append(w.quorumChecks, w.steps)
	}
	w.check(w.latest)
}

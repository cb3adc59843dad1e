package judge

import (
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The events of a walk for pre-vote, stickiness and the quorum check.

// startPreVote fires the election timer, and prepares the replies.
func (w *walk) startPreVote() {
	w.announce(0, raft.ElectionTimeout{})
	d, may, last := w.timeOut(), w.mayCampaign(), len(w.terms)-1
	if w.isAlone() {
		w.checkElection(d)
		return
	}
	w.want(asksBefore, w.term() == w.before.Term, "now it is in term %d", w.term())
	w.preVotes, w.refusers = map[int]bool{1: true}, map[int]bool{}
	for to := 2; to <= w.size; to++ {
		args, asks := lastSent[raft.PreVoteArgs](d, to)
		w.want(whoStands, may || !asks, "it asks for pre-votes")
		w.want(asksBefore, asks && int(args.LastLogIndex) == last && args.LastLogTerm == w.terms[last] || !asks && !(may && w.isVoter(to)),
			"its log has the terms %v, and it sends server %d %s", w.terms[1:], to, rafttest.Describe(args))
		if yes := w.agrees(to); asks {
			w.replies = append(w.replies, lateReply{from: to, term: w.term(), askedIn: w.term(), yes: yes, body: raft.PreVoteReply{Term: args.Term, AskedTerm: args.Term, Attempt: args.Attempt, VoteGranted: yes}})
		}
	}
	w.check(d)
}

// hearPreVote delivers the reply to a pre-vote of the current term.
func (w *walk) hearPreVote(from int, reply raft.PreVoteReply) {
	switch {
	case w.preVotes == nil || reply.Attempt != w.preVote.Attempt || w.preVotes[from]:
	case reply.VoteGranted:
		w.preVotes[from] = true
	default:
		w.refusers[from] = true
	}
	d := w.deliver(from, reply)
	won, began := w.isQuorum(w.preVotes), w.term() > w.before.Term
	w.want(countsYes, began == won || !began && (w.before.State != "precandidate" || !w.isSureQuorum(w.preVotes)), "%v have said yes to its present attempt, and now it is in term %d", ids(w.preVotes), w.term())
	if began {
		w.checkElection(d)
	} else {
		w.check(d)
	}
}

// ignoresCandidates says whether the server may ignore a request for a vote, and whether it must.
func (w *walk) ignoresCandidates() (may, must bool) {
	may = w.t.since("part7") && (w.leads() || w.contactRuns)
	return may, may && w.before.LeaderID != 0
}

// waitForVotes lets so much time pass that a follower gives votes again.
func (w *walk) waitForVotes() {
	if !w.leads() {
		w.fireContactTimer()
		w.before = w.node.Status()
	}
}

// askForPreVote delivers a request for a pre-vote. If its term is newer, the server can take it over or not.
func (w *walk) askForPreVote(b ballot) {
	if w.isAlone() {
		return
	}
	may, must := w.ignoresCandidates()
	w.announce(b.from, raft.PreVoteArgs{Term: raft.Term(b.term), LastLogIndex: raft.Index(b.lastIndex), LastLogTerm: raft.Term(b.lastTerm)})
	reply, d := w.preVoteFor(b.from, b.term, b.lastIndex, b.lastTerm)
	said, unchanged, qualifies := rafttest.Describe(reply), w.node.Status() == w.before, b.term >= w.before.Term && w.isUpToDate(b)
	w.want(sticky, !must || !reply.VoteGranted && unchanged, "it replies %s, and is in term %d", said, w.term())
	w.check(d)
	w.want(saysYes, (reply.VoteGranted == qualifies || qualifies && (may || b.term > w.before.Term)) && (unchanged || b.term > w.before.Term), "its log has the terms %v, and it replies %s", w.terms[1:], said)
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
	w.announce(0, raft.ContactTimeout{})
	w.contactTimeout()
	if n := len(w.quorumChecks); w.before.State == "leader" {
		w.want(quorumCheck, w.leads() || w.isRemoved() || !w.reached(w.sureHeard, w.quorumChecks[n-1]+1), "a majority has answered since the last check, and it steps down")
		w.want(quorumCheck, !w.leads() || n < 3 || w.reached(w.answeredAt, w.quorumChecks[n-3]), "no majority has answered for three checks, and it still leads")
		w.quorumChecks = append(w.quorumChecks, w.steps)
	}
	w.check(w.latest)
}

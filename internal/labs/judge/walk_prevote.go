package judge

import (
	raft "raftkv/part8-membership"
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
	w.want(asksBefore, w.term() == w.before.Term, w.lastStep.compare(w.termIs(w.before.Term)))
	w.preVotes, w.refusers = map[int]bool{1: true}, map[int]bool{}
	for to := 2; to <= w.size; to++ {
		args, asks := lastSent[raft.PreVoteArgs](d, to)
		w.want(whoStands, may || !asks, mustNotCampaign("server 1 is not a voter in its latest configuration"))
		w.want(asksBefore, asks && int(args.LastLogIndex) == last && args.LastLogTerm == w.terms[last] || !asks && !(may && w.isVoter(to)),
			w.lastStep.compare(
				sends[raft.PreVoteArgs](d, to),
				field("its PreVote", "LastLogIndex", int(args.LastLogIndex), last),
				field("its PreVote", "LastLogTerm", args.LastLogTerm, w.terms[last])))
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
	w.want(countsYes, began == won || !began && (w.before.State != "precandidate" || !w.isSureQuorum(w.preVotes)),
		given("counting this reply, server 1's current attempt has pre-votes from %v, in %v", servers(ids(w.preVotes)), w.electorate()).
			when("%v", w.lastStep.event).
			compare(
				unless(began, "no election", "it starts an election"),
				unless(won, "it starts an election", "no election yet")))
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
	unchanged, qualifies := w.node.Status() == w.before, b.term >= w.before.Term && w.isUpToDate(b)
	w.want(sticky, !must || !reply.VoteGranted && unchanged,
		w.lastStep.compare(replyField("VoteGranted", reply.VoteGranted, false), w.statusIs(w.before)))
	w.check(d)
	w.want(saysYes, (reply.VoteGranted == qualifies || qualifies && (may || b.term > w.before.Term)) && (unchanged || b.term > w.before.Term),
		w.lastStep.compare(
			onlyIf(b.term <= w.before.Term, w.statusIs(w.before)),
			replyField("VoteGranted", reply.VoteGranted, qualifies)))
}

// fireContactTimer lets the minimum election timeout pass. A leader can take three of them to step down.
func (w *walk) fireContactTimer() {
	if !w.t.since("part7") {
		return
	}
	w.want(quorumCheck, w.contactRuns || !w.leads(),
		w.lastStep.
			got("it is the leader, but its contact timer is not running").
			want("the timer is running, for the next quorum check"))
	if !w.contactRuns {
		return
	}
	w.announce(0, raft.ContactTimeout{})
	w.contactTimeout()
	if n := len(w.quorumChecks); w.before.State == "leader" {
		w.want(quorumCheck, w.leads() || w.isRemoved() || !w.reached(w.sureHeard, w.quorumChecks[n-1]+1),
			given("a majority has replied to the leader since its last quorum check").
				when("its contact timer fires").
				got("it steps down").
				want("it remains the leader"))
		w.want(quorumCheck, !w.leads() || n < 3 || w.reached(w.answeredAt, w.quorumChecks[n-3]),
			given("no majority has replied to the leader for three quorum checks").
				when("its contact timer fires").
				got("it is still the leader").
				want("it steps down"))
		w.quorumChecks = append(w.quorumChecks, w.steps)
	}
	w.check(w.latest)
}

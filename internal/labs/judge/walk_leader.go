package judge

import (
	"slices"

	part3 "raftkv/part3-persistence"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The events of a walk in which the server is a candidate or the leader.

// lateReply is what a correct server replies to a request of the server.
type lateReply struct {
	from, term int
	askedAt    int // the step in which the request left
	request    int // its place among the recorded requests, see script.answer
	body       any
	vote       bool // the reply grants a vote
	match      int  // the index that the reply confirms
}

type waitingRead struct{ number, arrivedAt, committed int }

func (w *walk) isMajority(servers int) bool { return 2*servers > w.size }

// reached reports whether server 1 and the followers whose number is at least n are a majority.
func (w *walk) reached(byFollower map[int]int, n int) bool {
	servers := 1
	for _, number := range byFollower {
		if number >= n {
			servers++
		}
	}
	return w.isMajority(servers)
}

func (w *walk) startElection() {
	d := w.electionTimeout()
	now := w.node.Status()
	w.want(campaigns, now.State == "candidate" && now.Term > w.before.Term && now.VotedFor == 1, "now it is a %s in term %d, and has voted for %s", now.State, now.Term, who(now.VotedFor))
	w.votes, w.stored, w.match, w.heard = map[int]bool{1: true}, map[int]int{}, map[int]int{}, map[int]int{}
	last := len(w.terms) - 1
	for to := 2; to <= w.size; to++ {
		args, _ := lastSent[part3.RequestVoteArgs](d, to)
		w.want(campaigns, args.CandidateID == 1, "it sends server %d %s", to, rafttest.Describe(args))
		w.want(restriction, int(args.LastLogIndex) == last && raft.Term(args.LastLogTerm) == w.terms[last], "its log has the terms %v, and it sends %s", w.terms[1:], rafttest.Describe(args))
		yes := w.electable(w.terms) && w.chance(5, 6)
		w.replies = append(w.replies, lateReply{from: to, term: now.Term, vote: yes, body: part3.RequestVoteReply{Term: args.Term, AskedTerm: args.Term, VoteGranted: yes}})
		w.stored[to] = max(last-w.upTo(2)*w.upTo(2), 0)
	}
	w.check(d)
}

func (w *walk) sendHeartbeats() {
	d := w.heartbeatTimeout()
	for to := 2; to <= w.size; to++ {
		w.want(heartbeats, d.tells(to, w.term()), "it sends nothing to server %d", to)
	}
	w.check(d)
}

func (w *walk) takeCommand() {
	d := w.submit("x=1")
	index := 0
	if w.before.State == "leader" {
		index, w.terms = len(w.terms), append(w.terms, raft.Term(w.term()))
	}
	w.want(submits, d.Index == index && (index == 0 || d.Term == w.term()), "Submit returns index %d and term %d; the index must be %d", d.Index, d.Term, index)
	w.check(d)
}

func (w *walk) takeRead() {
	number := w.read()
	w.waitingReads = append(w.waitingReads, waitingRead{number, w.steps, len(w.committed) - 1})
	w.check(w.latest)
}

func (w *walk) hearReply(r lateReply) {
	w.script.answer(r.request)
	d := w.hear(r.from, r.term, r.body)
	state := w.before.State
	switch {
	case r.term < w.before.Term:
	case state == "candidate" && r.vote:
		if w.votes[r.from] = true; w.isMajority(len(w.votes)) {
			state = "leader"
			if !w.t.logless {
				w.terms = append(w.terms, raft.Term(r.term))
			}
		}
	case state == "leader":
		w.match[r.from], w.heard[r.from] = max(w.match[r.from], r.match), max(w.heard[r.from], r.askedAt)
	}
	now := w.node.Status().State
	w.wantBoth(counts, now != "leader" || state == "leader", now == state, "%d of %d servers have voted for it in its last election, and now it is a %s", len(w.votes), w.size, now)
	w.check(d)
}

// answerRequest checks a message of the leader, and prepares the follower's reply.
func (w *walk) answerRequest(m rafttest.Message, request int) {
	r := lateReply{from: m.To, term: w.term(), askedAt: w.steps, request: request}
	var leader raft.ServerID
	if args, ok := bodyAs[raft.AppendEntriesArgs](m); ok {
		w.checkEntries(m.To, args)
		reply := raft.AppendEntriesReply{Term: args.Term, AskedTerm: args.Term, PrevLogIndex: args.PrevLogIndex, Round: args.Round}
		if reply.Success = int(args.PrevLogIndex) <= w.stored[m.To]; reply.Success {
			reply.MatchIndex = args.PrevLogIndex + raft.Index(len(args.Entries))
		} else if w.t.since("part3") {
			reply.ConflictIndex = raft.Index(w.stored[m.To] + 1)
		}
		leader, r.body, r.match = args.LeaderID, reply, int(reply.MatchIndex)
	} else if args, ok := bodyAs[raft.InstallSnapshotArgs](m); ok {
		leader, r.match = args.LeaderID, int(args.LastIncludedIndex)
		w.want(snapshots, w.has(r.match, args.LastIncludedTerm) && string(args.Data) == string(snapshotOf(r.match, 0).Data) && r.match > w.match[m.To],
			"server %d has confirmed entry %d, and is sent %s", m.To, w.match[m.To], rafttest.Describe(args))
		r.body = raft.InstallSnapshotReply{Term: args.Term, AskedTerm: args.Term, MatchIndex: args.LastIncludedIndex, Round: args.Round}
	} else {
		return
	}
	w.want(heartbeats, w.leads() && leader == 1, "as a %s it sends %s", w.node.Status().State, rafttest.Describe(bodyOf(m)))
	w.stored[m.To] = max(w.stored[m.To], r.match)
	w.replies = append(w.replies, r)
}

func (w *walk) checkEntries(to int, args raft.AppendEntriesArgs) {
	prev, sent := int(args.PrevLogIndex), rafttest.Describe(args)
	fits := w.has(prev, args.PrevLogTerm) && int(args.LeaderCommit) <= w.commit()
	for i, e := range args.Entries {
		fits = fits && w.has(prev+1+i, e.Term)
		w.want(emptyKind, len(e.Command) > 0 || e.Kind == raft.EntryEmpty, "entry %d has no command, but a service would try to decode one", prev+1+i)
	}
	w.want(sendsItsLog, fits, "its log has the terms %v, its commitIndex is %d, and it sends %s", w.terms[1:], w.commit(), sent)
	w.want(nextIndex, prev >= w.match[to], "server %d has confirmed entry %d, and is sent %s", to, w.match[to], sent)
}

// checkCommit checks that a leader has committed exactly what the replies allow.
func (w *walk) checkCommit() {
	commit := w.before.CommitIndex
	for n := commit + 1; n < len(w.terms); n++ {
		if int(w.terms[n]) == w.term() && w.reached(w.match, n) {
			commit, w.committed = n, slices.Clone(w.terms[:n+1])
		}
	}
	w.wantBoth(leaderCommit, w.commit() <= commit, w.commit() >= commit, "its log has the terms %v, the followers have confirmed %v in this term, and commitIndex is %d, not %d", w.terms[1:], w.match, w.commit(), commit)
}

// checkRead reports whether a read has its answer, and checks that answer.
func (w *walk) checkRead(r waitingRead) (answered bool) {
	answer, answered := w.reads[r.number]
	w.want(refusesReads, w.leads() || answer.Refused, "it does not lead, and read %d has no error", r.number)
	if w.readAllowed(r.number) {
		w.want(confirmsReads, w.reached(w.heard, r.arrivedAt), "read %d has its read index too early", r.number)
		w.want(readIndex, answer.Index >= r.committed, "entry %d was committed before read %d arrived, and the read index is %d", r.committed, r.number, answer.Index)
	}
	return answered
}

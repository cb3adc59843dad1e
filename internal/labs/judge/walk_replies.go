package judge

import (
	"cmp"
	"reflect"
	"slices"

	part3 "raftkv/part3-persistence"
	raft "raftkv/part8-membership"
)

// The order in which the replies of a walk arrive.

// lateReply is what a correct server replies to a request of the server.
type lateReply struct {
	from, term int
	askedIn    int // the term of the request
	askedAt    int // the step in which a leader's request left; 0 for the request of a candidate
	request    int // its place among the recorded requests, see script.answer
	body       any
	yes        bool // the reply grants a vote or a pre-vote, or accepts entries or a snapshot
	match      int  // the index that the reply confirms
}

// refusedIn returns the reply that a copy of the request gets if it arrives in a later term.
func (r lateReply) refusedIn(term int) lateReply {
	r.term, r.yes, r.match = term, false, 0
	switch b := r.body.(type) {
	case part3.RequestVoteReply:
		r.body = part3.RequestVoteReply{Term: part3.Term(term), AskedTerm: b.AskedTerm}
	case raft.PreVoteReply:
		r.body = raft.PreVoteReply{Term: raft.Term(term), AskedTerm: b.AskedTerm, Attempt: b.Attempt}
	case raft.AppendEntriesReply:
		b.Term, b.Success, b.MatchIndex, b.ConflictIndex = raft.Term(term), false, 0, max(b.ConflictIndex, 1)
		r.body = b
	case raft.InstallSnapshotReply:
		r.body = raft.InstallSnapshotReply{Term: raft.Term(term), AskedTerm: b.AskedTerm, Round: b.Round}
	}
	return r
}

// hearSomeReply delivers a reply, usually a recent one.
func (w *walk) hearSomeReply() {
	if len(w.replies) > 0 {
		w.hearReply(recent(w, w.replies, 2*w.size))
	}
}

// oneOfEachKind draws a reply of each type and answer, to requests of the present term and of earlier terms, from
// voters and from other servers. A draw from all replies would nearly always get the answer to a heartbeat.
func (w *walk) oneOfEachKind() (drawn []lateReply) {
	type kind struct {
		body                reflect.Type
		yes, current, voter bool
	}
	var kinds []kind
	c, _ := w.configuration()
	byKind := map[kind][]lateReply{}
	for _, r := range w.replies {
		k := kind{reflect.TypeOf(r.body), r.yes, r.askedIn == w.term(), hasVoter(c, r.from)}
		if byKind[k] = append(byKind[k], r); len(byKind[k]) == 1 {
			kinds = append(kinds, k)
		}
	}
	for _, i := range w.random.Perm(len(kinds)) {
		list := byKind[kinds[i]]
		drawn = append(drawn, list[len(list)-1-w.upTo(1)*w.random.IntN(len(list))])
	}
	return drawn
}

// hearEveryKind delivers a reply of each kind. A copy of a request can also be refused in the present term: if
// the request is older, or if it asks for a vote and the voter's log has grown, which cannot happen in lab 1.
func (w *walk) hearEveryKind() {
	drawn := w.oneOfEachKind()
	// The replies that can end a wait come last: the newest for a leader, and the votes for another server.
	slices.SortStableFunc(drawn, func(a, b lateReply) int {
		if w.leads() {
			return cmp.Or(a.askedIn-b.askedIn, a.askedAt-b.askedAt)
		}
		return cmp.Or(a.askedIn-b.askedIn, b.askedAt-a.askedAt)
	})
	for _, r := range drawn {
		if (r.term < w.term() || r.askedAt == 0 && !w.t.logless) && r.yes && !w.isAlone() {
			w.replies = append(w.replies, r.refusedIn(w.term()))
			w.hearReplies(len(w.replies) - 1)
		}
		w.event(func() { w.hearReply(r) })
	}
}

// hearNewerTerm delivers a refusal from a server in the next term.
func (w *walk) hearNewerTerm() { hearNewerTermIn[any](w) }

// hearNewerTermIn is hearNewerTerm with a reply of the type B, if the server has sent such a request.
func hearNewerTermIn[B any](w *walk) {
	for _, r := range w.oneOfEachKind() {
		if _, ok := r.body.(B); ok && !w.isAlone() {
			w.hearReply(r.refusedIn(w.term() + 1))
			return
		}
	}
}

package judge

import (
	"cmp"
	"slices"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
)

// Points do not show whether a mistake does harm, so Result.Safety does. A mistake does harm if it can lose a
// write, repeat a write, or give a client a wrong answer. A promise without its reason does harm, such as the
// confirmation of entries that the server lacks. A refusal, a missing answer and a wrong note of who leads do
// not, and neither does a cluster that stops or is slow. Each condition of a check says which kind of mistake it finds, by the
// function of this file that it calls.
//
// Code can go beyond Figure 2 without harm, for example if a follower confirms more entries than a request has, because it
// knows that they match. Such code loses the points, but is not called unsafe. A check stops at its first failure,
// so a script tries the case in which the same reply would be false before the case in which it is true.

// Want ends the run if ok is false, for a mistake that does no harm. property says which rule is broken.
// See [Account] for how to write the expectation.
func (t *T) Want(ok bool, property string, e expectation) {
	t.wantBoth(true, ok, property, e)
}

// wantSafe is [T.Want] for a mistake that does harm.
func (t *T) wantSafe(safe bool, property string, e expectation) {
	t.wantBoth(safe, true, property, e)
}

// wantBoth is [T.Want] for a rule that says both what a server must not do, and what it must do. A server
// that only fails to act loses the points, but has done no harm.
func (t *T) wantBoth(safe, acts bool, property string, e expectation) {
	if !safe || !acts {
		t.fail(*cmp.Or(t.firstMistake, newMistake(property, e)), !safe && !t.refused)
	}
}

// isPromise reports whether a message relies on the disk of a server that does not lead. A refusal and a pre-vote do not.
func isPromise(m rafttest.Message) bool {
	_, asks := bodyAs[raft.RequestVoteArgs](m)
	vote, _ := bodyAs[raft.RequestVoteReply](m)
	return asks || vote.VoteGranted || isConfirmation(m)
}

// offer delivers an AppendEntries, whose fields the other arguments repeat. If the request fits the log, but the
// server neither accepts it nor changes its log, offer sets T.refused: such a refusal is like a lost message.
func (s *server) offer(from, term, prev, prevTerm int, args any) did {
	fits, log := s.fits(term, prev, prevTerm), s.log()
	d := s.deliver(from, args)
	if reply, _ := lastSent[raft.AppendEntriesReply](d, from); fits && !reply.Success && slices.Equal(log, s.log()) {
		s.t.refused = true
	}
	return d
}

// fits reports whether the server must accept an AppendEntries with these fields.
func (s *server) fits(term, prev, prevTerm int) bool {
	return !s.t.logless && term >= s.term() && prev >= s.covered() && s.holds(prev, prevTerm)
}

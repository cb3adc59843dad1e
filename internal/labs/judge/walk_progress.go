package judge

import (
	"fmt"
	"slices"

	raft "raftkv/part8-membership"
)

// The actions of a walk in which the network works, so that the server must make progress.

// hearReplies delivers the replies from the given position on, in order. It returns the position after them.
func (w *walk) hearReplies(from int) int {
	end := len(w.replies)
	for _, r := range w.replies[from:end] {
		w.event(func() { w.hearReply(r) })
	}
	return end
}

// becomeLeader holds an election in which all servers that are not absent say yes.
func (w *walk) becomeLeader() {
	if w.leads() {
		return
	}
	if !w.electable(w.terms) {
		w.event(w.catchUp)
	}
	next := len(w.replies)
	w.allAgree = true
	w.event(w.fireTimer)
	for ; next < len(w.replies) && !w.leads(); next++ {
		w.event(func() { w.hearReply(w.replies[next]) })
	}
	w.allAgree = false
}

// passElectionTimeout lets an election timeout pass, in which the followers answer a heartbeat.
func (w *walk) passElectionTimeout() {
	if next := len(w.replies); w.leads() {
		w.sendHeartbeats()
		w.hearReplies(next)
		w.event(w.fireContactTimer)
	}
}

// leadUntilIdle makes the server the leader, and answers its requests until it has nothing left to do. The limit
// allows a leader that goes back by one entry in a round, and then sends one entry in a round.
func (w *walk) leadUntilIdle() {
	w.becomeLeader()
	next := len(w.replies)
	for round := 0; w.leads() && w.unfinished() != nil; round++ {
		w.want(progress, round < 2*len(w.terms)+30,
			given("server 1 is the leader, and the network works").
				when("its followers reply to %v rounds of requests", round).
				compare(w.unfinished()))
		if next == len(w.replies) || round%8 == 0 {
			w.event(w.sendHeartbeats)
		}
		next = w.hearReplies(next)
	}
}

// unfinished says what the leader has yet to do, or returns nil.
func (w *walk) unfinished() *mismatch {
	c, at := w.configuration()
	for _, id := range w.followers() {
		switch {
		case w.away[id]:
		case w.match[id] < w.last():
			return w.stuckFollower(id)
		case w.told[id] < w.commit():
			return &mismatch{
				got:  phrasef("its requests let server %d commit only up to index %d", id, w.told[id]),
				want: phrasef("a request with LeaderCommit=%d that reaches that entry", w.commit()),
			}
		}
	}
	switch {
	case !isQuorum(c, func(id int) bool { return !w.away[id] }):
	case w.commit() < w.last():
		return w.commitIs(w.last())
	case len(w.waitingReads) > 0:
		return unless(false, fmt.Sprintf("read %d is still waiting", w.waitingReads[0].number), "it gets a read index")
	case len(c.OldVoters) > 0, w.isRemoved():
		return unless(false, fmt.Sprintf("the change in entry %d is not finished", at), "the leader appends the new configuration, and steps down if that removes it")
	case w.asked != nil && !slices.ContainsFunc(numbers(w.asked), func(id int) bool { return w.away[id] }):
		return unless(false, fmt.Sprint("the change to the voters ", w.asked, " has not begun"), "the leader appends the joint configuration")
	}
	return nil
}

// stuckFollower says why a follower still lacks some of the leader's entries.
func (w *walk) stuckFollower(id int) *mismatch {
	for _, r := range slices.Backward(w.replies) {
		if r.from != id {
			continue
		}
		if reply, ok := r.body.(raft.AppendEntriesReply); ok && !reply.Success && r.askedIn == w.term() {
			return &mismatch{
				got:  phrasef("it is still sending PrevLogIndex=%d to a follower that refuses, because their logs match only up to index %d", reply.PrevLogIndex, w.stored[id]),
				want: phrasef("it moves that follower's nextIndex back after a refusal"),
			}
		}
		break
	}
	return &mismatch{
		got:  phrasef("it has replicated nothing after index %d to server %d", w.match[id], id),
		want: phrasef("it sends the rest of its log, up to index %d", w.last()),
	}
}

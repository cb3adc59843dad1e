package judge

import (
	"fmt"
	"slices"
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
	for round := 0; w.leads() && w.unfinished() != ""; round++ {
		w.want(progress, round < 2*len(w.terms)+30,
			given("server 1 is the leader, and the network works").
				when("its followers reply to %v rounds of requests", round).
				got("%v", w.unfinished()).
				want("everything is replicated and committed, and nothing is left waiting"))
		if next == len(w.replies) || round%8 == 0 {
			w.event(w.sendHeartbeats)
		}
		next = w.hearReplies(next)
	}
}

// unfinished says what the leader has yet to do, or returns "".
func (w *walk) unfinished() string {
	c, at := w.configuration()
	for _, id := range w.followers() {
		if !w.away[id] && (w.match[id] < w.last() || w.told[id] < w.commit()) {
			return fmt.Sprintf("server %d has %d of its %d entries, and has been told that %d are committed", id, w.match[id], w.last(), w.told[id])
		}
	}
	switch {
	case !isQuorum(c, func(id int) bool { return !w.away[id] }):
	case w.commit() < w.last():
		return fmt.Sprintf("only %d of %d entries are committed", w.commit(), w.last())
	case len(w.waitingReads) > 0:
		return fmt.Sprintf("read %d is still waiting", w.waitingReads[0].number)
	case len(c.OldVoters) > 0, w.isRemoved():
		return fmt.Sprintf("the change in entry %d is not finished", at)
	case w.asked != nil && !slices.ContainsFunc(numbers(w.asked), func(id int) bool { return w.away[id] }):
		return fmt.Sprint("the change to the voters ", w.asked, " has not begun")
	}
	return ""
}

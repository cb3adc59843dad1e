package replica

import (
	"slices"
	"time"

	"raftkv/api"
	"raftkv/raft"
)

// Every server answers reads from its own state. It only has to learn the read index: how
// far the state must have come, so that the read sees every write that was answered before.

// Read answers a request when the state is new enough for a level of consistency. Then the
// caller can look at the state.
func (r *Replica) Read(h Host, level api.Consistency) *Request {
	q := &Request{host: h, waitsFor: readIndex}
	done := q.withIndex(r.awaitState)
	switch leader := h.Leader(); {
	case level == api.ConsistencyStale:
		r.updateFreshness(h)
		q.answer(Answer{})
	case leader != r.config.ID && leader != raft.None:
		if err := h.AskLeader(leader, level, done); err != nil {
			done(raft.Answer{Err: err})
		}
	default:
		askOwnRaft(h, level, done)
	}
	return q
}

// ReadIndex answers a follower that asks for the read index. It never asks another leader.
func (r *Replica) ReadIndex(h Host, level api.Consistency) *Request {
	q := &Request{host: h, waitsFor: readIndex}
	askOwnRaft(h, level, q.withIndex(func(q *Request) {
		q.answer(Answer{At: raft.LogPosition{Index: q.index}})
	}))
	return q
}

// ReadAt answers a request when the entry at index has been applied.
func (r *Replica) ReadAt(h Host, index raft.Index) *Request {
	q := &Request{host: h, index: index}
	r.awaitState(q)
	return q
}

// askOwnRaft gets the read index from this server's Raft. A lease relies on the clocks of the
// servers, so only a client that asks for that gets an answer under a lease.
func askOwnRaft(h Host, level api.Consistency, done func(raft.Answer)) {
	if level == api.ConsistencyLease {
		if index, ok := h.LeaseIndex(); ok {
			done(raft.Answer{Index: index})
			return
		}
	}
	if err := h.AskMajority(done); err != nil {
		done(raft.Answer{Err: err})
	}
}

// withIndex returns a callback for the read index. If there is one, the request goes on with next.
func (q *Request) withIndex(next func(*Request)) func(raft.Answer) {
	return func(a raft.Answer) {
		switch {
		case q.waitsFor != readIndex: // it has given up
		case a.Err != nil:
			q.refuse(refuseRead(a.Err))
		default:
			q.index = a.Index
			next(q)
		}
	}
}

// awaitState answers a read as soon as the entry at its index has been applied.
func (r *Replica) awaitState(q *Request) {
	if r.store.AppliedIndex() < q.index {
		q.waitsFor = newerState
		r.readers = append(r.readers, q)
		return
	}
	q.answer(Answer{})
}

// releaseReaders answers the reads whose entry has been applied.
func (r *Replica) releaseReaders() {
	r.readers = slices.DeleteFunc(r.readers, func(q *Request) bool {
		if q.index > r.store.AppliedIndex() {
			return false
		}
		q.answer(Answer{})
		return true
	})
}

// freshness is when the state was last known to be the newest.
type freshness struct {
	at    time.Duration
	known bool
}

// updateFreshness checks whether the state has all that the leader had committed lately.
func (r *Replica) updateFreshness(h Host) {
	at, index, heard := h.Heard()
	if heard && r.store.AppliedIndex() >= index && (!r.freshness.known || at > r.freshness.at) {
		r.freshness = freshness{at, true}
	}
}

// FreshAt returns when the state was last known to be the newest. The age of a stale read is
// the time since then. known is false until a stale read finds the state caught up.
func (r *Replica) FreshAt() (at time.Duration, known bool) {
	return r.freshness.at, r.freshness.known
}

package replica

import (
	"slices"
	"time"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// Host connects one request with Raft, the network and its client. It decides nothing.
//
// The methods must not block or call the Replica. If a method returns nil, the host calls its
// done later, at most once. done counts as a method of the Replica, and needs the same lock.
type Host interface {
	// Submit gives a command to this server's Raft.
	Submit(command []byte, done func(raft.Submitted)) error

	// Leader returns the leader that this server knows, or raft.None.
	Leader() raft.ServerID

	// Heard returns when this server last learned what is committed, and up to which index.
	Heard() (at time.Duration, index raft.Index, ok bool)

	// LeaseIndex returns the read index if this server leads and has a valid lease.
	LeaseIndex() (index raft.Index, ok bool)

	// AskMajority asks this server's Raft for the read index.
	AskMajority(done func(raft.Answer)) error

	// AskLeader calls ReadIndex at the leader. The errors are ErrNotSent, ErrTooLate,
	// ErrAnswerLost and ErrRefused.
	AskLeader(leader raft.ServerID, level api.Consistency, done func(raft.Answer)) error

	// Answer ends the request. The Replica calls it once.
	Answer(Answer)
}

// Answer is how a request ends.
type Answer struct {
	Refusal api.Status // "" if a write has a result in Applied, or if the state is new enough for a read
	Why     string     // of a refusal, for people

	// Outcome is that of a refusal. "" means the usual one of its status.
	Outcome api.Outcome

	Applied store.Applied    // the result of a write
	At      raft.LogPosition // of the entry of a write; after ReadIndex, the read index
}

// Request is a write or a read on its way through one server.
type Request struct {
	host     Host
	waitsFor stage

	command  *store.Command // of a write
	identity store.Identity // of the command, once it is among the waiters
	number   uint64         // orders the waiters
	term     raft.Term      // in which the command was appended; 0 until Raft has said so
	check    *Request       // the read that it waits for, if space is short
	bytes    int            // of the encoded command, once it is among the waiters

	index raft.Index // of a read: how far the state must have come
}

// stage is what a request waits for.
type stage int

const (
	nothing         stage = iota // it has its answer
	readyLeader                  // a write in Replica.early
	itsEntry                     // a write in Replica.waiters
	earlierAttempts              // a write for which space is short; see refusalCheck
	readIndex                    // a read; Raft or the leader has the question
	newerState                   // a read in Replica.readers
)

func (q *Request) answer(a Answer) {
	q.waitsFor, q.command = nothing, nil // Raft can hold q for long
	q.host.Answer(a)
}

func (q *Request) refuse(status api.Status, why string) { q.answer(Answer{Refusal: status, Why: why}) }

// GiveUp ends a request because it has taken too long, or because the server is stopping. If the
// request has its answer, GiveUp does nothing.
func (r *Replica) GiveUp(q *Request, stopping bool) {
	stage := q.waitsFor
	same := func(other *Request) bool { return other == q }
	switch stage {
	case nothing:
		return
	case earlierAttempts:
		r.GiveUp(q.check, stopping) // its answer ends the write
		return
	case readyLeader:
		r.early = slices.DeleteFunc(r.early, same)
	case itsEntry:
		r.waiters.remove(q)
	case newerState:
		r.readers = slices.DeleteFunc(r.readers, same)
	}
	q.refuse(gaveUp(stage, stopping))
}

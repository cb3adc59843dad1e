// Package waiters keeps the requests that wait for an answer from the log. It finds them by the
// identity in the applied entry, not by their index.
//
// Deprecated: use raftkv/kvservice/replica, which also submits and answers the requests.
package waiters

import (
	"maps"
	"slices"

	"raftkv/kvservice/machine"
	"raftkv/raft"
)

// Token identifies one waiter in one table. No waiter has the token 0.
type Token uint64

// Table holds the waiters of one server. The zero Table is empty and ready. It
// is not safe for concurrent use.
//
// For each request, call Add, then submit the command to Raft, and then call Submitted with the term
// that Submit returned. A waiter ends when Resolve, LeadershipLost or Drain returns its token, or when
// Submitted returns true for it. The caller must then answer the request. Remove ends a waiter without
// an answer.
type Table struct {
	waiters    map[Token]waiter
	byIdentity map[machine.Identity][]Token // in the order of Add; no empty lists
	last       Token

	// The last term in which this server's leadership is known to have ended.
	over raft.Term
}

type waiter struct {
	identity machine.Identity
	term     raft.Term // the term in which this server appended the command; 0 before Submitted
}

// Add makes a waiter for the entry that will carry id. Call it before Submit:
// the entry may be applied before Submit returns.
func (t *Table) Add(id machine.Identity) Token {
	if t.waiters == nil {
		t.waiters = map[Token]waiter{}
		t.byIdentity = map[machine.Identity][]Token{}
	}
	t.last++
	t.waiters[t.last] = waiter{identity: id}
	t.byIdentity[id] = append(t.byIdentity[id], t.last)
	return t.last
}

// Submitted notes that the command was appended in the given term. It returns true if this server's
// leadership of that term is known to have ended. Then the waiter is removed, and the caller must
// answer its request with the outcome "unknown". For a waiter that has been answered it does nothing.
func (t *Table) Submitted(token Token, term raft.Term) (unknown bool) {
	w, waits := t.waiters[token]
	if !waits {
		return false
	}
	if term <= t.over {
		t.Remove(token)
		return true
	}
	w.term = term
	t.waiters[token] = w
	return false
}

// Resolve ends the waiters for id and returns them. Answer each of them with the result of the entry
// that carried id, whichever server proposed that entry.
func (t *Table) Resolve(id machine.Identity) []Token {
	tokens := t.byIdentity[id]
	for _, token := range tokens {
		delete(t.waiters, token)
	}
	delete(t.byIdentity, id)
	return tokens
}

// LeadershipLost takes a status of this server's consensus module; the caller can pass every status
// that it sees. It ends and returns the waiters whose command was submitted under a leadership that has
// ended. Each must be answered "unknown", because its entry may be overwritten, or committed by another
// leader. If the server has lost and regained the leadership between two statuses, the higher term
// shows that.
func (t *Table) LeadershipLost(s raft.Status) []Token {
	over := endedBy(s)
	if over <= t.over {
		return nil
	}
	t.over = over
	return t.end(func(w waiter) bool { return w.term != 0 && w.term <= over })
}

// endedBy returns the last term in which the server can no longer lead. A server never leads a term
// twice, and it can still lead its current term only if it is the leader or a candidate.
func endedBy(s raft.Status) raft.Term {
	if s.Term > 0 && (s.State == raft.Leader || s.State == raft.Candidate) {
		return s.Term - 1
	}
	return s.Term
}

// Drain ends all waiters and returns them, because the server stops. Each must be
// answered "unknown".
func (t *Table) Drain() []Token {
	return t.end(func(waiter) bool { return true })
}

// Remove ends a waiter that needs no answer, because Submit has refused its command or its client has
// gone. It ignores a token that has already ended.
func (t *Table) Remove(token Token) {
	w, waits := t.waiters[token]
	if !waits {
		return
	}
	delete(t.waiters, token)
	left := slices.DeleteFunc(t.byIdentity[w.identity], func(other Token) bool { return other == token })
	if len(left) == 0 {
		delete(t.byIdentity, w.identity)
	} else {
		t.byIdentity[w.identity] = left
	}
}

// Len returns the number of waiters.
func (t *Table) Len() int { return len(t.waiters) }

// end removes the waiters for which ended returns true. It returns them oldest first, so that the
// result does not depend on the iteration order of a map.
func (t *Table) end(ended func(waiter) bool) []Token {
	var tokens []Token
	for _, token := range slices.Sorted(maps.Keys(t.waiters)) {
		if ended(t.waiters[token]) {
			tokens = append(tokens, token)
			t.Remove(token)
		}
	}
	return tokens
}

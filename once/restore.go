package once

import (
	"cmp"
	"fmt"
	"slices"
)

// A snapshot has the time, what Scan returns of each session, and what Session.Scan
// returns of each request. To restore the table, call SetLimits, Advance, and then Load
// and LoadRequest in the same order.

// Restore calls load, which must call only Load and LoadRequest of t. They also work by
// themselves. But a large table is restored faster this way, because Restore sorts all
// sessions by their last use at once.
func (t *Table[R]) Restore(load func()) {
	t.restoring = true
	load()
	t.restoring = false
	type waiting struct {
		use  use
		line byUse
	}
	all := make([]waiting, 0, t.Len())
	t.Scan(func(s *Session[R]) bool {
		all = append(all, waiting{use{s.place, s.id}, t.line(s)})
		return true
	})
	slices.SortFunc(all, func(a, b waiting) int { return cmp.Compare(a.use.at, b.use.at) })
	for _, w := range all {
		w.line.Load(w.use)
	}
}

// Load adds a session from a snapshot. The error says why the table cannot hold it.
func (t *Table[R]) Load(id string, acked uint64, lastUse Time) (*Session[R], error) {
	if last, _, _ := t.byID.Max(); id <= last { // no client has the empty id
		return nil, fmt.Errorf("client %q follows client %q", id, last)
	}
	if lastUse > t.now {
		return nil, fmt.Errorf("a session was last used at %d, but the log time is %d", lastUse, t.now)
	}
	s := t.open(id, KindOf(id), lastUse)
	s.acked = acked
	return s, t.checkPlaces(s.kind)
}

// LoadRequest adds the next request of a session from a snapshot.
func (t *Table[R]) LoadRequest(s *Session[R], number uint64, fingerprint [32]byte, result R) error {
	last := s.acked
	if n := len(s.records.rows); n > 0 {
		last = s.records.rows[n-1].number
	}
	if number <= last || number-s.acked > t.limits.Window {
		return fmt.Errorf("request %d follows %d, and the client has acknowledged %d", number, last, s.acked)
	}
	size := uint64(result.Size())
	if s.resultBytes+size > t.limits.SessionBytes || t.resultBytes+size > t.limits.ResultBytes {
		return fmt.Errorf("there are %d bytes of results, %d of them in one session", t.resultBytes+size, s.resultBytes+size)
	}
	t.keep(s, number, fingerprint, result)
	return t.checkPlaces(s.kind)
}

func (t *Table[R]) checkPlaces(k Kind) error {
	if n := t.shares[k].places; uint64(n) > t.limits.Places {
		return fmt.Errorf("the sessions of a kind take %d places", n)
	}
	return nil
}

// Scan calls f for each session, in the order of the ids, until f returns false.
func (t *Table[R]) Scan(f func(s *Session[R]) bool) {
	t.byID.Scan(func(_ string, h held) bool { return f(h.(*Session[R])) })
}

// Now returns the time: the latest that Advance was called with.
func (t *Table[R]) Now() Time { return t.now }

// Usage says how much of a kind's share is taken.
type Usage struct {
	Sessions int
	Places   int
}

// Usage returns how much of a kind's share is taken.
func (t *Table[R]) Usage(k Kind) Usage {
	h := &t.shares[k]
	return Usage{h.holders.Len() + h.others.Len(), h.places}
}

// Len returns the number of sessions of all kinds.
func (t *Table[R]) Len() int { return t.byID.Len() }

// ResultBytes returns the size of all recorded results.
func (t *Table[R]) ResultBytes() uint64 { return t.resultBytes }

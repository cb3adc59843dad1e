package watch

import (
	"slices"
	"time"

	"raftkv/kvservice/store"
)

// Table has the watches of one server. The zero value is empty. The caller of each method must hold the
// lock that guards the store.
type Table struct {
	all      []*Watch // in the order in which they were added
	byTarget map[target][]*Watch

	// The lengths of the watched prefixes, sorted, and the number of watches with each length. To find
	// the watches of a written key, the table looks up one prefix of the key for each length, instead
	// of comparing the key with every watch.
	lengths    []int
	withLength map[int]int

	// The state of the watched keys that the most recent Look has taken from the store. One write often
	// wakes many watches of the same keys. They share this state, so it is read and hashed only once.
	last *state

	// paidUntil is the time until which the watches have used up their share of the processor. Work of
	// length d moves it d*workShare further into the future; see pace.go.
	paidUntil time.Duration
}

// Len returns the number of watches.
func (t *Table) Len() int { return len(t.all) }

// Look gives a watch the current state, and registers the watch in the table. Both happen under one
// hold of the lock, so no write is missed: each write is either in that state or wakes the watch.
func (t *Table) Look(w *Watch, st *store.Store) {
	if s := t.last; s == nil || s.index != st.AppliedIndex() || s.target != w.target || s.limit != w.limit {
		t.last = stateOf(w, st)
	}
	w.step, w.seen, w.armed = Compare, t.last, true
	t.add(w)
}

func (t *Table) add(w *Watch) {
	if w.inTable {
		return
	}
	if t.byTarget == nil {
		t.byTarget, t.withLength = map[target][]*Watch{}, map[int]int{}
	}
	w.inTable = true
	t.all = append(t.all, w)
	t.byTarget[w.target] = append(t.byTarget[w.target], w)
	t.countLength(w.target, +1)
}

// Remove forgets a watch. It does nothing if the watch is not in the table.
func (t *Table) Remove(w *Watch) {
	if !w.inTable {
		return
	}
	w.inTable = false
	same := func(other *Watch) bool { return other == w }
	if t.all = slices.DeleteFunc(t.all, same); len(t.all) == 0 {
		t.last = nil
	}
	if t.byTarget[w.target] = slices.DeleteFunc(t.byTarget[w.target], same); len(t.byTarget[w.target]) == 0 {
		delete(t.byTarget, w.target)
	}
	t.countLength(w.target, -1)
}

func (t *Table) countLength(of target, change int) {
	if !of.isPrefix {
		return
	}
	n := len(of.text)
	t.withLength[n] += change
	switch i, found := slices.BinarySearch(t.lengths, n); {
	case !found:
		t.lengths = slices.Insert(t.lengths, i, n)
	case t.withLength[n] == 0:
		t.lengths = slices.Delete(t.lengths, i, i+1)
	}
}

// Changed wakes the watches that cover one of the keys. Call it with the keys that a log entry has
// written, deleted or made expire.
func (t *Table) Changed(keys []string) {
	if len(t.all) == 0 {
		return
	}
	for _, key := range keys {
		wake(t.byTarget[target{text: key}])
		for _, n := range t.lengths {
			if n <= len(key) {
				wake(t.byTarget[target{text: key[:n], isPrefix: true}])
			}
		}
	}
}

// Replaced wakes all watches, because a snapshot has replaced the state.
func (t *Table) Replaced() { wake(t.all) }

func wake(watches []*Watch) {
	for _, w := range watches {
		if w.armed {
			w.armed = false
			w.wake()
		}
	}
}

package store

import "slices"

// You can skip this file. It only saves allocations.
//
// Most servers are followers, which execute a batch but send its results to nobody. So ApplyInPlace writes
// the results into memory that the next entry overwrites. Until then, anyone can read them. Whoever keeps
// Applied.Operations for longer, or gives them to another goroutine, must have a copy. A single Applied or
// Result can always be kept, because the store never changes the strings that they point to.

// scratch is memory that each entry uses again.
type scratch struct {
	changed    []string  // the keys that the entry has changed
	operations []Command // of its batch or transaction
	results    []Applied // of the operations of its batch

	heldBytes int // of the batches since the session table last released their contents; see latehash.go
}

// reset forgets the last entry. The texts here can share memory with its command.
func (s *scratch) reset() {
	clear(s.changed)
	clear(s.operations)
	clear(s.results)
	s.changed, s.operations, s.results = s.changed[:0], s.operations[:0], s.results[:0]
}

// resultsFor returns zeroed room for the results of n operations.
func (s *scratch) resultsFor(n int) []Applied {
	s.results = slices.Grow(s.results, n)[:n]
	return s.results
}

// Detach turns the latest result of [Store.ApplyInPlace] into what Apply would have returned. Call it
// before the next entry.
func (st *Store) Detach(a Applied) Applied {
	a.Operations = slices.Clone(a.Operations)
	st.addFingerprints(a.Operations)
	return a
}

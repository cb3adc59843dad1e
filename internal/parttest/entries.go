package parttest

// EntryAt returns the log entry at an index. ok is false after the end of the log.
type EntryAt func(index int) (term int, command []byte, ok bool)

// EntrySource lets rafttest read a log one entry at a time, instead of calling Log for a copy after every step. The
// adapters of the parts without snapshots embed it, which adds no exported method to them.
type EntrySource[A any] struct {
	open *func(adapter A) EntryAt // a pointer, so that adapters are comparable
}

// NewEntrySource returns the source for an adapter of type A, whose log it reads with entries.
func NewEntrySource[A any](entries func(A) EntryAt) EntrySource[A] { return EntrySource[A]{&entries} }

func (s EntrySource[A]) entriesOf(adapter A) EntryAt {
	if s.open == nil {
		return nil
	}
	return (*s.open)(adapter)
}

// EntriesOf returns the function that reads an adapter's log, or nil if the node has no [EntrySource]. It also returns
// nil for a node that wraps an adapter, because the wrapper may have its own Log method. A wrapper does inherit
// entriesOf, but that method takes the adapter's type and not N, so the type assertion fails.
func EntriesOf[N any](node N) EntryAt {
	if source, ok := any(node).(interface{ entriesOf(N) EntryAt }); ok {
		return source.entriesOf(node)
	}
	return nil
}

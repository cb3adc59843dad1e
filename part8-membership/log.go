package raft

import "slices"

// EntryKind is the kind of a log entry.
type EntryKind uint8

const (
	EntryCommand       EntryKind = iota // a client's command
	EntryEmpty                          // a new leader's first entry, see startLeader
	EntrySnapshot                       // never in a log; see CommitEntry
	EntryConfiguration                  // says which servers vote, see membership.go
)

// LogEntry is an entry of the log. If two logs have the same term at an index, they are
// equal up to that index (Figure 3, Log Matching). An entry in a log never changes.
type LogEntry struct {
	Term    Term
	Kind    EntryKind
	Command []byte

	Configuration Configuration // only in an EntryConfiguration
}

// log is the list of entries after the snapshot. entries[0] is a placeholder for the last
// entry that the snapshot covers, and has only that entry's term. With the placeholder,
// the first real entry has a predecessor like every other entry. Without a snapshot, the
// placeholder has term 0 and index 0.
type log struct {
	base    Index // the index of entries[0]
	entries []LogEntry
}

// newLog returns a log with a copy of entries, which follow the entry (index, term).
func newLog(index Index, term Term, entries []LogEntry) log {
	return log{index, append([]LogEntry{{Term: term}}, entries...)}
}

// has reports whether the term at index i is known, so that at(i) can be called.
func (l log) has(i Index) bool { return l.base <= i && i <= l.lastIndex() }

func (l log) at(i Index) LogEntry     { return l.entries[i-l.base] }
func (l log) from(i Index) []LogEntry { return l.entries[i-l.base:] }

func (l log) lastIndex() Index { return l.base + Index(len(l.entries)-1) }
func (l log) lastTerm() Term   { return l.at(l.lastIndex()).Term }

// matches reports whether the log has an entry of term t at index i (AE-2). An index
// before base always matches: the term of that entry is gone, but the entry is committed,
// so the leader has the same entry.
func (l log) matches(i Index, t Term) bool {
	return i < l.base || l.has(i) && l.at(i).Term == t
}

// startAfter drops the entries up to index, which must be after base. A snapshot replaces
// them, and its last entry has the given term (Figure 13, receiver rules 6 and 7).
func (l *log) startAfter(index Index, term Term) {
	// SNAP-4. If the log has no such entry, the entries after that index continue
	// another history, and must go too.
	var kept []LogEntry
	if l.matches(index, term) {
		kept = l.from(index + 1) // SNAP-3. A leader may have counted these entries toward a majority.
	}
	*l = newLog(index, term, kept) // newLog copies, so the dropped entries can be garbage collected
}

// upToDate reports whether a log that ends with (index, term) is at least as up-to-date
// as this log (end of §5.4.1). The later last term wins. If the terms are equal, the
// longer log wins.
func (l log) upToDate(index Index, term Term) bool {
	if term != l.lastTerm() {
		return term > l.lastTerm()
	}
	return index >= l.lastIndex()
}

// appendAfter puts entries after index prev, which must be in the log or in the
// snapshot (AE-3 and AE-4).
// It returns the index of the last of them. It truncates the log only if an entry
// conflicts. Otherwise it keeps the rest of the log, because an old message can be
// shorter than a newer one.
func (l *log) appendAfter(prev Index, entries []LogEntry) Index {
	for n, e := range entries {
		i := prev + 1 + Index(n)
		if l.matches(i, e.Term) {
			continue
		}
		if i <= l.lastIndex() {
			// Clip makes append copy. Messages and a Save that is not yet
			// written may still share the entries that are dropped here.
			l.entries = slices.Clip(l.entries[:i-l.base])
		}
		l.entries = append(l.entries, entries[n:]...)
		break
	}
	return prev + Index(len(entries))
}

// firstOfTerm returns the first index after the snapshot with the same term as index i.
func (l log) firstOfTerm(i Index) Index {
	for i > l.base+1 && l.at(i-1).Term == l.at(i).Term {
		i--
	}
	return i
}

// lastOfTerm returns the last index with term t, but at most limit; 0 if there is none.
// It does not look into the snapshot.
func (l log) lastOfTerm(t Term, limit Index) Index {
	for i := min(limit, l.lastIndex()); i > l.base; i-- {
		if l.at(i).Term == t {
			return i
		}
	}
	return 0
}

// changedFrom returns the first index at which the log differs from the log before; 0 if
// they are equal. It compares only terms, because of the Log Matching property
// (Figure 3).
func (l log) changedFrom(before log) Index {
	if l.base != before.base {
		return l.base + 1 // a new snapshot is saved with all entries after it
	}
	if l.lastIndex() == before.lastIndex() && l.lastTerm() == before.lastTerm() {
		return 0
	}
	i := min(l.lastIndex(), before.lastIndex())
	for l.at(i).Term != before.at(i).Term {
		i--
	}
	return i + 1
}

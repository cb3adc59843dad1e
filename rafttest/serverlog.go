package rafttest

import (
	"bytes"
	"slices"

	"raftkv/internal/parttest"
)

// This file keeps the cluster's copy of each server's log up to date. Most steps append an entry or change nothing, so
// the copy grows in place.

// log returns the cluster's copy of the server's log, which the caller must not change.
func (s *Server) log() []Entry { return slices.Clip(s.bulk().log) }

func (s *Server) setLog(log []Entry) { s.bulk().log, s.bulk().logForUser = log, nil }

// observeLog reads the log of the server's node.
func (s *Server) observeLog(node LogNode) {
	if entryAt := s.cluster().entriesOf(s.Node()); entryAt != nil {
		s.replaceLogAfter(changedEntries(s.log(), s.cluster().check.unreadEntries(s), entryAt))
		return
	}
	kept, entries := 0, node.Log()
	if node, ok := node.(SnapshotNode); ok {
		index, term := node.Snapshot()
		kept = s.stillCovered(index)
		entries = append(s.coveredEntries(kept, index), entries...)
		s.checkSnapshotTerm(index, term)
		s.snapshot = index
	}
	s.replaceLogAfter(kept, entries)
}

// changedEntries compares a node's log with an old copy. It returns the length of their common prefix, and the node's
// entries after that. Of the first trusted entries it compares only the last, unless that one has changed.
func changedEntries(old []Entry, trusted int, entryAt parttest.EntryAt) (kept int, entries []Entry) {
	unchanged := func(index int) bool {
		term, command, ok := entryAt(index)
		return ok && old[index-1].is(index, term, command)
	}
	if trusted > 0 && unchanged(trusted) {
		kept = trusted
	}
	for kept < len(old) && unchanged(kept+1) {
		kept++
	}
	for i := kept + 1; ; i++ {
		term, command, ok := entryAt(i)
		if !ok {
			return kept, entries
		}
		entries = append(entries, At(i, term, command))
	}
}

// replaceLogAfter keeps the first entries of the cluster's copy, and replaces the rest.
func (s *Server) replaceLogAfter(kept int, entries []Entry) {
	if kept == 0 && len(entries) == 0 {
		s.setLog(slices.Clip(entries)) // nil only if the node's log is nil
		return
	}
	for i := range entries {
		entries[i].Index = kept + i + 1
	}
	old := s.bulk().log
	log := old[:kept]
	if kept+commonPrefix(old[kept:], entries) < len(old) {
		// The log has lost an entry that the records of earlier steps must keep, so make append use a new array.
		log = slices.Clip(log)
	}
	s.setLog(append(log, entries...))
}

// stillCovered returns how many entries of a snapshot up to index are already known from an earlier step.
func (s *Server) stillCovered(index int) int {
	if e := s.cluster().check.committed[s.snapshot]; s.snapshot <= index && e.by != nil && e.Term == s.log()[s.snapshot-1].Term {
		return s.snapshot
	}
	return 0
}

// coveredEntries returns the entries of the server's snapshot from index after+1 to last.
func (s *Server) coveredEntries(after, last int) (entries []Entry) {
	for i := after + 1; i <= last; i++ {
		entries = append(entries, s.coveredEntry(i))
	}
	return entries
}

// coveredEntry returns an entry that the server's snapshot covers. The checker knows it, because a snapshot covers only
// what a server has applied.
func (s *Server) coveredEntry(index int) Entry {
	if e := s.cluster().check.committed[index]; e.by != nil {
		return e.Entry
	}
	if index > len(s.log()) {
		s.cluster().failHarm(broke("State machine safety", "the snapshot of %v covers entry %d, which no server has applied", s, index).
			want("a snapshot covers only applied entries"))
	}
	return s.log()[index-1] // applied in this step
}

// checkSnapshotTerm checks that a snapshot has the term of its last entry.
func (s *Server) checkSnapshotTerm(index, term int) {
	if index <= 0 {
		return
	}
	if last := s.coveredEntry(index); last.Term != term {
		s.cluster().failHarm(broke("State machine safety",
			"the snapshot of %v covers entry %d of term %d, but there the entry of term %d was committed",
			s, index, term, last.Term).
			want("a snapshot has the term of its last entry"))
	}
}

// commonPrefix returns the number of entries with which both logs begin.
func commonPrefix(a, b []Entry) (n int) {
	shorter := min(len(a), len(b))
	if shorter > 0 && &a[0] == &b[0] { // one has grown out of the other
		return shorter
	}
	for n < shorter && a[n].is(b[n].Index, b[n].Term, b[n].Command) {
		n++
	}
	return n
}

// is reports whether e has these fields. An empty command differs from no command.
func (e *Entry) is(index, term int, command []byte) bool {
	return e.Index == index && e.Term == term && (e.Command == nil) == (command == nil) && bytes.Equal(e.Command, command)
}

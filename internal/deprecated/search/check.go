package search

import (
	"fmt"

	"raftkv/raft"
)

// This file checks the properties of Figure 3. The search reports the violation of a property, not
// its cause. For example, a vote that was not saved is reported only when two servers lead the same
// term.

// past is the history that a state carries along. Election Safety and State Machine Safety need it,
// because they are about the whole run and not about one moment. The first two fields count the
// commands and crashes so far, to enforce the bounds.
type past struct {
	entries, crashes uint8

	leaderOf [maxTerm + 1]uint8  // by term: the ID of that term's leader; 0 if there was none
	applied  [maxIndex + 1]uint8 // by index: the term of the entry that was applied there; 0 if none
}

// recordPast adds a server's role and its newly applied entries to the history. It returns a
// description of the property that this violates, or "".
func (s *search) recordPast(p *past, now serverID, applied []raft.CommitEntry) string {
	status := &s.servers[now].status
	if status.Term > s.config.Terms {
		return fmt.Sprintf("server %d is in term %d, though no election has begun beyond term %d", status.ID, status.Term, s.config.Terms)
	}
	for _, e := range applied {
		if e.Index < 1 || e.Index > maxIndex {
			return fmt.Sprintf("server %d applies index %d, where no entry can be", status.ID, e.Index)
		}
		// The index and the term identify an entry, by Log Matching and Election Safety.
		switch was := p.applied[e.Index]; {
		case was == 0:
			p.applied[e.Index] = uint8(e.Term)
		case was != uint8(e.Term):
			return fmt.Sprintf("State Machine Safety: server %d applies an entry of term %d at index %d, where one of term %d was applied", status.ID, e.Term, e.Index, was)
		}
	}
	if status.State == raft.Leader {
		switch was := p.leaderOf[status.Term]; {
		case was == 0:
			p.leaderOf[status.Term] = uint8(status.ID)
		case was != uint8(status.ID):
			return fmt.Sprintf("Election Safety: term %d is led by server %d and by server %d", status.Term, was, status.ID)
		}
	}
	return ""
}

// covers compares two histories, as in first.covers(second). It reports whether every violation
// that is reachable with the second history is also reachable with the first history, or has
// already occurred there, given the same servers and messages. That is so if the first history has
// at least as many commands and crashes left, and records all leaders and applied entries that the
// second history records.
func (a *past) covers(b *past) bool {
	if a.entries > b.entries || a.crashes > b.crashes {
		return false
	}
	for t, id := range b.leaderOf {
		if id != 0 && a.leaderOf[t] != id {
			return false
		}
	}
	for i, t := range b.applied {
		if t != 0 && a.applied[i] != t {
			return false
		}
	}
	return true
}

// check checks the properties that compare the servers at one moment. It returns a description of the
// first violation, or "".
func (s *search) check(servers [maxNodes]serverID) string {
	for i := range s.config.Nodes {
		a := &s.servers[servers[i]]
		for j := range s.config.Nodes {
			b := &s.servers[servers[j]]
			if i == j {
				continue
			}
			if broken := logMatching(a, b); broken != "" {
				return broken
			}
			if broken := leaderCompleteness(a, b); broken != "" {
				return broken
			}
		}
	}
	return ""
}

// logMatching checks that if two logs have the same term at an index, they are equal up to that
// index.
func logMatching(a, b *serverState) string {
	agreed := false
	for i := min(len(a.log), len(b.log)) - 1; i >= 0; i-- {
		same := sameEntry(a.log[i], b.log[i])
		if !same && (agreed || a.log[i].Term == b.log[i].Term) {
			return fmt.Sprintf("Log Matching: servers %d and %d differ at index %d and agree on a term there or behind", a.status.ID, b.status.ID, i+1)
		}
		agreed = agreed || same
	}
	return ""
}

// leaderCompleteness checks that the first server has all entries that the second server knows to
// be committed, if the first server is the leader of the second server's term or of a later term.
// Those entries were committed in the second server's term or earlier, so every such leader must
// have them.
func leaderCompleteness(a, b *serverState) string {
	if a.status.State != raft.Leader || a.status.Term < b.status.Term {
		return ""
	}
	for i := range min(int(b.status.CommitIndex), len(b.log)) {
		if i >= len(a.log) || !sameEntry(a.log[i], b.log[i]) {
			return fmt.Sprintf("Leader Completeness: server %d leads term %d without the entry at index %d that server %d knows to be committed", a.status.ID, a.status.Term, i+1, b.status.ID)
		}
	}
	return ""
}

// appendOnly checks that a leader never changes or removes an entry of its log.
func appendOnly(before, after *serverState) string {
	if before.status.State != raft.Leader || after.status.State != raft.Leader || before.status.Term != after.status.Term {
		return ""
	}
	for i, e := range before.log {
		if i >= len(after.log) || !sameEntry(e, after.log[i]) {
			return fmt.Sprintf("Leader Append-Only: server %d leads term %d and changes index %d", before.status.ID, before.status.Term, i+1)
		}
	}
	return ""
}

func sameEntry(a, b raft.LogEntry) bool {
	return a.Term == b.Term && a.Kind == b.Kind && string(a.Command) == string(b.Command)
}

package rafttest

import "slices"

// This file rechecks old entries cheaply. A committed entry that has passed logMatching once can fail later only if
// it changes, for example because a server reuses the command's buffer. So comparing it with a copy is enough.

// verifiedEntry is a copy of a committed entry that has passed logMatching.
type verifiedEntry struct {
	term int
	text string
}

func (v verifiedEntry) matches(e *Entry) bool {
	if e.Command == nil {
		return e.Term == v.term && e.text() == v.text
	}
	return e.Term == v.term && string(e.Command) == v.text // unlike text, this does not allocate
}

// verifiedPrefix returns how many entries at the start of a log are verified and unchanged. It takes the first skip
// entries to be unchanged without comparing them.
func (k *checker) verifiedPrefix(log []Entry, skip int) int {
	n := min(skip, len(k.verified))
	for n < min(len(log), len(k.verified)) && k.verified[n].matches(&log[n]) {
		n++
	}
	return n
}

// oldPerCheck limits how many old entries the average check compares. Fewer entries are compared in every check,
// and ten times as many in every eleventh.
const oldPerCheck = 1000

// checkLog checks a log that has changed. Unless a full check is due, it skips the first old entries.
func (k *checker) checkLog(s *Server, old int) *violation {
	if k.maySkip && k.skips[s.id] < old/oldPerCheck {
		k.skips[s.id]++
		return k.logMatching(s, s.log(), old)
	}
	k.skips[s.id] = 0
	if v := k.checkUnreadEntries(s); v != nil {
		return v
	}
	return k.logMatching(s, s.log(), k.unreadEntries(s))
}

// unreadEntries returns how many entries at the start of a log the cluster does not read again after each step. They
// are the committed entries of a long log, if the node lets the cluster read one entry at a time.
func (k *checker) unreadEntries(s *Server) int {
	committed := min(k.before[s.id].status.CommitIndex, len(s.log()))
	if !k.maySkip || committed < oldPerCheck || !s.Running() || s.cluster().entriesOf(s.Node()) == nil {
		return 0
	}
	return committed
}

// checkUnreadEntries reads the entries that [checker.unreadEntries] counts, and checks them.
func (k *checker) checkUnreadEntries(s *Server) *violation {
	n := k.unreadEntries(s)
	if n == 0 {
		return nil
	}
	log := s.log()[:n]
	if kept, rest := changedEntries(log, 0, s.cluster().entriesOf(s.Node())); kept < n {
		log = slices.Concat(log[:kept], rest[:min(len(rest), n-kept)])
	}
	return k.logMatching(s, log, 0)
}

// checkSkippedEntries runs at the end of a test, and checks the entries that the latest checks have skipped.
func (c *Cluster) checkSkippedEntries() {
	c.t.Helper()
	if c.testFailed() || c.failure != "" {
		return
	}
	for _, s := range c.servers {
		v := c.check.checkUnreadEntries(s)
		if v == nil && c.check.skips[s.id] > 0 {
			v = c.check.logMatching(s, s.log(), 0)
		}
		if v != nil {
			c.failHarm(v)
		}
	}
}

package rafttest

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

// coveredPerCheck limits how many entries behind a snapshot the average check compares. A snapshot with fewer entries
// is compared in every check, and one with ten times as many in every eleventh.
const coveredPerCheck = 1000

// entriesToSkip returns how many entries this check of a server's log may skip: none if a full check is due, and
// otherwise those that its snapshot already covered at the previous check.
func (k *checker) entriesToSkip(s *Server, covered int) int {
	if !k.maySkip || k.skips[s.id] >= covered/coveredPerCheck {
		k.skips[s.id] = 0
		return 0
	}
	k.skips[s.id]++
	return covered
}

// checkSkippedEntries runs at the end of a test, and checks the entries that the latest checks have skipped.
func (c *Cluster) checkSkippedEntries() {
	c.t.Helper()
	if c.testFailed() || c.failure != "" {
		return
	}
	for _, s := range c.servers {
		if c.check.skips[s.id] == 0 {
			continue
		}
		if v := c.check.logMatching(s, 0); v != nil {
			c.failHarm(v)
		}
	}
}

package search

import (
	"bytes"
	"fmt"
)

// place names an entry. Two logs that have an entry at the same place are equal up to that entry (Log Matching).
type place struct{ index, term int }

// entry is an entry as its leader has created it. All entries of a run form a tree, and each log is a path
// from the root. So a comparison of two pointers compares two logs.
type entry struct {
	Entry
	parent  *entry        // the entry before it; nil at index 0
	inForce Configuration // the latest configuration up to this entry
}

func (s *server) last() *entry      { return s.log[len(s.log)-1] }
func (s *server) has(e *entry) bool { return e.Index < len(s.log) && s.log[e.Index] == e }

// readLog brings s.log up to date after a step, and checks the log. led says whether s led before the step.
func (c *cluster) readLog(s *server, led bool) {
	covered := s.status.SnapshotIndex
	if covered < 0 || covered >= len(c.committed) || c.committed[covered].Term != s.status.SnapshotTerm {
		fail(snapshotsAreCommitted, "server %d has a snapshot up to entry %d of term %d, but no such entry is committed", s.id, covered, s.status.SnapshotTerm)
	}
	if !s.has(c.committed[covered]) {
		s.log = append(s.log[:0], c.committed[:covered+1]...)
	}
	// The loop rebuilds s.log in place, so old shares its array. That is safe, because the loop reads old[i]
	// before it appends the entry at index i.
	old := s.log
	s.log = s.log[:covered+1]
	for i := covered + 1; i <= s.status.LastIndex; i++ {
		got := s.Entry(i)
		var e *entry
		if i < len(old) && old[i].Term == got.Term { // the usual case, which needs no map
			e = old[i]
		} else if e = c.entries[place{i, got.Term}]; e == nil {
			e = c.create(s, got, led)
		}
		if e.parent != s.last() {
			fail(logMatching, "server %d has %v after %v, but the leader of term %d has put it after %v", s.id, got, s.last(), e.Term, e.parent)
		}
		if got.Kind != e.Kind || got.Configuration != e.Configuration || !bytes.Equal(got.Command, e.Command) {
			fail(logMatching, "server %d has %v, but the leader of term %d created %v%s", s.id, got, e.Term, e, otherKind(got, e.Entry))
		}
		s.log = append(s.log, e)
	}
	if uses := s.status.Configuration; c.script.Lab == 8 && uses != s.last().inForce {
		fail(latestConfiguration, "server %d uses %v, but the latest configuration in its log, which ends with %v, has %v", s.id, uses, s.last(), s.last().inForce)
	}
}

// create adds an entry that s has appended to its log, and that no log has had before.
func (c *cluster) create(s *server, got Entry, led bool) *entry {
	if !led && !s.status.leads() || got.Term != s.status.Term {
		fail(logMatching, "server %d has %v, but no leader has created an entry of that term at that index", s.id, got)
	}
	e := &entry{Entry: got, parent: s.last(), inForce: s.last().inForce}
	if got.Configuration != (Configuration{}) {
		e.inForce = got.Configuration
		c.checkOverlap(s, e)
	}
	c.entries[place{e.Index, e.Term}], c.term(e.Term).last = e, e
	return e
}

// checkSubmitted checks the entry that s has appended for a client's command, if it has appended one. before was its
// last entry before the step. The other rules only compare the servers with each other, so they would accept a wrong
// entry that every server has.
func (s *server) checkSubmitted(before *entry, command []byte) {
	e := s.last()
	if e.Index <= before.Index || len(e.Command) == 0 {
		return
	}
	if !bytes.Equal(e.Command, command) {
		fail(storesTheCommand, "server %d appends %v, which differs from the client's command of %d bytes", s.id, e, len(command))
	}
	if e.NotACommand {
		fail(storesTheCommand, "server %d appends %v with a Kind other than EntryCommand, so no state machine will carry it out", s.id, e)
	}
}

// checkOverlap checks a new configuration against those that other servers can still use: the last
// committed one, and all after it.
func (c *cluster) checkOverlap(s *server, e *entry) {
	for _, earlier := range s.log[min(max(s.status.CommitIndex, len(c.committed)-1), len(s.log)-1):] {
		for some := range Set(2 << len(c.servers)) {
			if earlier.inForce.quorum(some) && e.inForce.quorum(^some) {
				fail(quorumsOverlap, "server %d appends %v while other servers can still use %v. There the servers %v are a quorum, and the new configuration has a quorum without them",
					s.id, e, earlier.inForce, IDs[int](some))
			}
		}
	}
}

// otherKind returns a remark if two entries differ in their Kind, which String does not show.
func otherKind(a, b Entry) string {
	if a.Kind == b.Kind {
		return ""
	}
	return ", with a different Kind"
}

// String describes an entry for a failure.
func (e Entry) String() string {
	content := "empty"
	switch {
	case e.Index == 0:
		return "the empty beginning of the log"
	case e.Configuration != Configuration{}:
		content = e.Configuration.String()
	case len(e.Command) > 20:
		content = fmt.Sprintf("%.4s…, %d bytes", e.Command, len(e.Command))
	case len(e.Command) > 0:
		content = string(e.Command)
	}
	return fmt.Sprintf("entry %d of term %d (%s)", e.Index, e.Term, content)
}

func (c Configuration) String() string {
	if c.OldVoters == 0 {
		return fmt.Sprint("the voters ", IDs[int](c.Voters))
	}
	return fmt.Sprint("the joint voters ", IDs[int](c.OldVoters), " and ", IDs[int](c.Voters))
}

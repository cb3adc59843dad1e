package drive

import (
	"fmt"
	"slices"
)

// rules holds what the safety rules must remember about a run. Each command is submitted only once, so
// its number identifies one log entry. That is why the rules do not need to know how a Raft maps
// indexes to positions in its log. The exception is playSameCommand, which checks its repeated
// command itself.
type rules struct {
	commands  int
	repeated  int                 // the command that is submitted twice, or 0
	refused   int                 // how many commands the Raft has rejected, or accepted without an index
	positions map[int]logPosition // by command: the index and term that Start has returned

	maxTerm  int
	leaderOf map[int]*server
	votes    map[ballot]int

	committed []commit    // by index - 1
	indexOf   map[int]int // by command, once it is applied
	before    map[int]sighting
	compacted int  // the highest index of a snapshot
	unchecked bool // an entry was applied or a log has changed since checkMajority last ran
}

type ballot struct{ server, term int }

type commit struct {
	command command
	by      *server
	term    int // the highest term in the cluster when the command was first applied
}

// sighting records the predecessor of a command in the first log in which the command was seen, and
// the server that had that log.
type sighting struct {
	command int
	in      *server
}

func newRules() rules {
	return rules{positions: map[int]logPosition{}, leaderOf: map[int]*server{}, votes: map[ballot]int{}, indexOf: map[int]int{}, before: map[int]sighting{}}
}

// checkState checks the term and the role that a server reports.
func (s *server) checkState(term int, leads bool) {
	c, was := s.c, s.term
	s.term, s.leads, c.maxTerm = term, leads, max(c.maxTerm, term)
	if term < was {
		c.failf("Terms never fall", "%v has gone back from term %d to term %d", s, was, term)
	}
	if !leads {
		return
	}
	if first := c.leaderOf[term]; first != nil && first != s {
		c.failf("Election safety", "term %d has two leaders: %v and %v", term, first, s)
	}
	c.leaderOf[term] = s
}

// checkApplied checks an entry that a server applies. If covered is true, a snapshot has already given
// the entry to the service, so its index need not be the next one.
func (s *server) checkApplied(index int, what command, covered bool) {
	c := s.c
	s.news = append(s.news, fmt.Sprint("applies ", what))
	if !covered {
		if index != s.applied+1 {
			c.failf("Entries are applied in order", "%v applies %v with index %d, but the next index is %d", s, what, index, s.applied+1)
		}
		s.applied = index
	}
	if index <= len(c.committed) {
		if first := c.committed[index-1]; first.command != what {
			c.failf("State machine safety", "%v applies %v as its entry number %d, but %v had applied %v there", s, what, index, first.by, first.command)
		}
		return
	}
	c.committed, c.unchecked = append(c.committed, commit{what, s, max(c.maxTerm, s.term)}), true
	if what.number == 0 || what.number == c.repeated {
		return
	}
	if at := c.indexOf[what.number]; at > 0 {
		c.failf("State machine safety", "%v was submitted once, and %v applies it as its entries number %d and %d", what, s, at, index)
	}
	c.indexOf[what.number] = index
	if at := c.positions[what.number]; at.term > 0 && at.index != index {
		c.failf("Start names the index", "Start has returned index %d for %v, but %v applies it with index %d", at.index, what, s, index)
	}
}

// checkSnapshot checks a snapshot that a server hands to its service.
func (s *server) checkSnapshot(index int, data string) {
	s.news = append(s.news, fmt.Sprint("loads the snapshot up to ", index))
	if data != fmt.Sprintf(snapshotFormat, index) {
		s.c.failf("A snapshot keeps its index", "%v gives its service the snapshot %.40q with index %d", s, data, index)
	}
	if index < s.applied {
		s.c.failf("A snapshot undoes nothing", "%v gives its service the snapshot up to %d, but has already applied entry %d. "+
			"Ignore a snapshot that does not reach beyond commitIndex", s, index, s.applied)
	}
	s.applied = index
}

// checkFields reads the Raft's log and vote fields, and checks the rules that need them. The argument
// settled is true if the Raft has just reported its state; only then can the fields be read safely.
// The argument busy is false if the step has done nothing, and then the log is not read again.
func (s *server) checkFields(settled, busy bool) {
	c, found := s.c, &s.c.result.Found
	sentInStep, wasRead := c.sentInStep, s.read
	c.sentInStep, s.read = nil, settled
	if !settled {
		return
	}
	if found.Vote != "" {
		s.vote = s.number(found.Vote)
	}
	for _, m := range sentInStep {
		s.checkVote(m)
		s.checkLastEntry(m)
	}
	if found.Log == "" {
		return
	}
	if busy || !wasRead {
		if log := s.entries(found.Log, found.Dummies); !slices.Equal(log, s.log) || !wasRead {
			s.log, c.unchecked = log, true
			s.checkMatching()
		}
	}
	if s.leads && (!s.shown.Leads || s.shown.Term != s.term) {
		s.checkComplete()
	}
	if c.unchecked {
		c.unchecked = false
		c.checkMajority(s)
	}
}

// checkVote checks that a server votes once in a term. It counts a vote only if both a message and the
// vote field show it. A message alone could belong to a pre-vote, and some Rafts store the current
// leader in the field.
func (s *server) checkVote(m *message) {
	candidate, request := s, m
	if !m.isRequest() {
		candidate, request = m.to, m.request
	}
	term, ok := request.voteTerm()
	if !ok || term != s.term || s.c.result.Found.Vote == "" || s.vote != candidate.id || !m.isRequest() && !m.grants() {
		return
	}
	if s.c.leaderOf[term] == candidate {
		return // a vote for the elected leader is harmless, and many Rafts grant it after a heartbeat
	}
	key := ballot{s.id, term}
	if first, voted := s.c.votes[key]; voted && first != candidate.id {
		s.c.failf("One vote a term", "in term %d, %v has voted for server %d and for %v", term, s, first, candidate)
	}
	s.c.votes[key] = candidate.id
}

// checkLastEntry checks that a RequestVote has the right last log term, in the case that the
// candidate's log is empty after its snapshot. The candidate must then have remembered the term of the
// snapshot's last entry.
func (s *server) checkLastEntry(m *message) {
	c := s.c
	if !c.result.Found.LastEntry || s.snapshot == 0 || s.snapshot > len(c.committed) {
		return
	}
	term, _ := m.voteTerm()
	last, ok := m.lastEntry()
	if want := c.positions[c.committed[s.snapshot-1].command.number]; ok && term > s.snapTerm && last.index == s.snapshot && want.index == last.index && want != last {
		c.failf("A snapshot keeps its term", "%v asks for votes with a last entry %d of term %d, but that entry, the last of its snapshot, has term %d",
			s, last.index, last.term, want.term)
	}
}

// checkMatching checks the Log Matching property: a command has the same predecessor in all logs.
func (s *server) checkMatching() {
	c := s.c
	previous, known := 0, c.compacted == 0
	for _, e := range s.log {
		index := c.positions[e.Command].index
		switch {
		case e.Command == 0:
			continue
		case c.compacted > 0 && index <= s.snapshot: // a Raft is free to keep entries that its snapshot covers
			known = false
			continue
		case !known && index == s.snapshot+1 && s.snapshot > 0 && s.snapshot <= len(c.committed):
			previous = c.committed[s.snapshot-1].command.number
			known = previous != 0
		}
		if first, seen := c.before[e.Command]; known && !seen {
			c.before[e.Command] = sighting{previous, s}
		} else if known && first.command != previous {
			if c.compacted > 0 && index == s.snapshot+1 {
				c.failf("Log matching", "%v keeps command %d, which followed %[4]s, after a snapshot that ends with %[3]s. "+
					"If the log differs at the end of a snapshot, discard all of it (Figure 13, steps 6 and 7)", s, e.Command, commandText(previous), commandText(first.command))
			}
			c.failf("Log matching", "in the log of %v, command %d follows %s, but in the log of %v it followed %s",
				s, e.Command, commandText(previous), first.in, commandText(first.command))
		}
		previous, known = e.Command, true
	}
}

func commandText(number int) string {
	if number == 0 {
		return "no command"
	}
	return fmt.Sprint("command ", number)
}

// uncompacted returns the committed commands that are in no snapshot yet, and so must still be in the
// logs.
func (c *cluster) uncompacted() []commit {
	return slices.DeleteFunc(slices.Clone(c.committed[min(c.compacted, len(c.committed)):]), func(e commit) bool { return e.command.number == 0 })
}

func holds(log []Entry, number int) bool {
	return slices.ContainsFunc(log, func(e Entry) bool { return e.Command == number })
}

// checkComplete checks the Leader Completeness property: a new leader has all commands that were
// applied in earlier terms.
func (s *server) checkComplete() {
	for _, e := range s.c.uncompacted() {
		if e.term < s.term && !holds(s.log, e.command.number) {
			s.c.failf("Leader completeness", "%v leads term %d without %v, which %v has applied", s, s.term, e.command, e.by)
		}
	}
}

// checkMajority checks that each applied command is in the logs of a majority, and stays there.
func (c *cluster) checkMajority(stepped *server) {
	for _, e := range c.uncompacted() {
		have := slices.DeleteFunc(slices.Clone(c.servers), func(s *server) bool { return s.read && !holds(s.log, e.command.number) })
		switch {
		case len(have) > len(c.servers)/2:
		case holds(stepped.shown.Log, e.command.number) && !holds(stepped.log, e.command.number):
			c.failf("Committed stays committed", "%v has lost %v, which %v has applied; only servers %v still have it", stepped, e.command, e.by, ids(have))
		default:
			c.failf("Commit needs a majority", "%v has applied %v, but only servers %v have it in their logs", e.by, e.command, ids(have))
		}
	}
}

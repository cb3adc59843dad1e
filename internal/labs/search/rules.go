package search

import (
	"bytes"
	"cmp"
	"fmt"
)

// The rules. A failure of any but the last one marks a submission as unsafe. So each must hold for every
// safe Raft, also for one that goes beyond Figure 2.
const (
	oneLeader             = "Election safety: a term has at most one leader (Figure 3)"
	oneVote               = "Election safety: a server gives one vote in a term (RV-2)"
	majorityElects        = "Election safety: only the votes of a majority make a leader (CAN-2)"
	logMatching           = "Log matching: logs that have an entry with the same index and term are equal up to that entry (Figure 3)"
	leaderCompleteness    = "Leader completeness: no server that lacks a committed entry can be elected (Figure 3)"
	stateMachineSafety    = "State machine safety: all servers apply the same entries, each once and in order (Figure 3)"
	storesTheCommand      = "Commands: a leader stores a client's command unchanged, as an EntryCommand (LEAD-2)"
	hasWhatItConfirms     = "Replication: a follower confirms only entries that it shares with the leader"
	keepsItsPromises      = "Promises: a server keeps its term, its vote in that term, and the entries that it has confirmed in that term"
	snapshotsAreCommitted = "Snapshots: a snapshot stands for committed entries (SNAP-1)"
	readsAreFresh         = "Reads: the read index covers every command that was committed before the read arrived (READ-1)"
	readsAreConfirmed     = "Reads: a majority must answer the leader after the read has arrived (READ-2)"
	latestConfiguration   = "Configurations: the latest one in the log is in force (CONF-1)"
	quorumsOverlap        = "Configurations: two that can be in force at the same time have no separate quorums (§6)"

	stepsEnd = "Steps: a server handles every event that a real cluster can give it"
)

// wanted has, for each rule, what a correct cluster would have done. The rules themselves keep their text, because
// the judge compares it with what a program built from another release reports.
var wanted = map[string]string{
	oneLeader:             "only one server wins each term",
	oneVote:               "it refuses the second candidate",
	majorityElects:        "it remains a candidate",
	logMatching:           "each entry is stored exactly as its leader created it, at the same index",
	leaderCompleteness:    "an entry is committed only once every possible future leader has it",
	stateMachineSafety:    "it delivers exactly the next committed entry, or a snapshot of committed entries",
	storesTheCommand:      "handleSubmit appends an entry of the kind EntryCommand that holds the whole command",
	hasWhatItConfirms:     "MatchIndex covers only entries that are in both logs",
	keepsItsPromises:      "it keeps what it has promised, even across a restart",
	snapshotsAreCommitted: "a snapshot ends at a committed entry and has that entry's term",
	readsAreFresh:         "a read index that covers that entry",
	readsAreConfirmed:     "the read waits for a quorum",
	latestConfiguration:   "it uses the latest configuration in its log",
	quorumsOverlap:        "every quorum of the old configuration overlaps every quorum of the new one",
	stepsEnd:              "the step returns normally",
}

// Wanted says what should have happened instead of f.What.
func (f *Failure) Wanted() string { return wanted[f.Rule] }

// fail ends the run, because a safety rule is broken. cluster.run recovers the panic.
func fail(rule, format string, args ...any) {
	panic(&Failure{Rule: rule, What: fmt.Sprintf(format, args...), Unsafe: true})
}

// term is what has happened in a term.
type term struct {
	votes  [mostServers + 1]int // by voter
	leader int
	last   *entry // the last entry that the leader has created; can be nil
}

func (c *cluster) term(number int) *term {
	t := c.terms[number]
	if t == nil {
		t = &term{}
		c.terms[number] = t
	}
	return t
}

// read is the state of the run when a read arrived.
type read struct {
	arrived   int // the number of the event
	lastWrite int
}

// those returns the servers for which a condition holds.
func (c *cluster) those(condition func(*server) bool) (set Set) {
	for _, s := range c.servers {
		if condition(s) {
			set |= 1 << s.id
		}
	}
	return set
}

// checkPromises checks and remembers what s promises in a message.
func (c *cluster) checkPromises(s *server, m Message) {
	if m.Votes && s.status.VotedFor == m.To {
		m.Term = s.status.Term // a reply with a wrong or missing Term is a mistake, but it is no second vote
	}
	if (m.Votes || m.Confirms != 0) && m.Term > s.promisedIn {
		s.promisedIn, s.confirmed = m.Term, nil
	}
	if m.Votes {
		c.vote(s, m.Term, m.To)
	}
	if m.Confirms <= 0 {
		return
	}
	e := c.term(m.Term).last
	if e == nil {
		return // the log of that term's leader is unknown
	}
	if m.Confirms > e.Index {
		fail(hasWhatItConfirms, "server %d acknowledges index %d to server %d, but the log of the leader of term %d ends with %v", s.id, m.Confirms, m.To, m.Term, e)
	}
	for e.Index > m.Confirms {
		e = e.parent
	}
	if !s.has(e) {
		fail(hasWhatItConfirms, "server %d acknowledges index %d to server %d in term %d, but lacks the leader's %v", s.id, m.Confirms, m.To, m.Term, e)
	}
	if m.Term == s.promisedIn && (s.confirmed == nil || e.Index > s.confirmed.Index) {
		s.confirmed = e
	}
}

func (c *cluster) vote(s *server, term, candidate int) {
	vote := &c.term(term).votes[s.id]
	if *vote != 0 && *vote != candidate {
		fail(oneVote, "server %d has voted for server %d in term %d, and votes for server %d in the same term", s.id, *vote, term, candidate)
	}
	*vote = candidate
}

// checkStep checks a step whose save is durable. before was the last entry of s before the step.
func (c *cluster) checkStep(s *server, before *entry, out *Effects) {
	// A step can change the configuration, and can have counted a majority before or after that.
	quorum := func(yes Set) bool { return before.inForce.quorum(yes) || s.last().inForce.quorum(yes) }
	now := s.status.Term
	if s.status.leads() && c.term(now).leader != s.id {
		c.checkWinner(s, quorum)
	}
	for _, e := range out.Commit {
		c.checkDelivery(s, e)
	}
	for _, r := range out.Reads {
		if !r.Refused && 1 <= r.ID && r.ID <= len(c.reads) {
			c.checkRead(s, r, quorum)
		}
	}
	if now < s.promisedIn {
		fail(keepsItsPromises, "server %d has voted or acknowledged entries in term %d, and is back in term %d", s.id, s.promisedIn, now)
	}
	if now == s.promisedIn && s.status.VotedFor == 0 && c.term(now).votes[s.id] != 0 {
		fail(keepsItsPromises, "server %d has voted for server %d in term %d. It is still in that term, but has forgotten the vote", s.id, c.term(now).votes[s.id], now)
	}
	if now == s.promisedIn && s.confirmed != nil && !s.has(s.confirmed) {
		fail(keepsItsPromises, "server %d has acknowledged %v to the leader of term %d. It is still in that term, but has lost the entry", s.id, s.confirmed, now)
	}
	if len(out.Commit) > 0 || s.last() != before {
		c.checkElectable()
	}
}

// checkWinner checks a server that has just become the leader.
func (c *cluster) checkWinner(s *server, quorum func(Set) bool) {
	now := s.status.Term
	t := c.term(now)
	if t.leader != 0 {
		fail(oneLeader, "server %d becomes the leader of term %d, which server %d has already won", s.id, now, t.leader)
	}
	t.leader = s.id
	c.vote(s, now, s.id)
	if voters := c.those(func(o *server) bool { return t.votes[o.id] == s.id }); !quorum(voters) {
		fail(majorityElects, "server %d becomes the leader of term %d with the votes of servers %v, which are not a quorum of %v", s.id, now, IDs[int](voters), s.last().inForce)
	}
}

// checkDelivery checks an entry or a snapshot that s gives to its state machine.
func (c *cluster) checkDelivery(s *server, got Entry) {
	if got.Snapshot {
		if got.Index < s.applied || got.Index >= len(c.committed) || !bytes.Equal(got.Command, snapshot(got.Index)) {
			fail(stateMachineSafety, "server %d has applied %d of %d committed entries, and delivers a snapshot up to entry %d with the data %.20q",
				s.id, s.applied, len(c.committed)-1, got.Index, got.Command)
		}
		s.applied = got.Index
		return
	}
	s.applied++
	if got.Index != s.applied {
		fail(stateMachineSafety, "server %d delivers %v, but its state machine needs entry %d next", s.id, got, s.applied)
	}
	if got.Index == len(c.committed) { // s is the first to deliver this index
		if got.Index >= len(s.log) || !s.has(c.committed[got.Index-1]) {
			fail(stateMachineSafety, "server %d delivers %v, but its log does not have that entry after the committed %v", s.id, got, c.committed[got.Index-1])
		}
		c.committed = append(c.committed, s.log[got.Index])
		if len(got.Command) > 0 {
			c.lastWrite = got.Index
		}
	}
	// The kind of an entry without a command does not matter, because there is nothing to apply.
	if e := c.committed[got.Index]; got.Term != e.Term || !bytes.Equal(got.Command, e.Command) || len(e.Command) > 0 && got.Kind != e.Kind {
		fail(stateMachineSafety, "server %d delivers %v, but %v is committed%s", s.id, got, e, otherKind(got, e.Entry))
	}
}

// checkRead checks a read that s allows.
func (c *cluster) checkRead(s *server, r ReadResult, quorum func(Set) bool) {
	asked := c.reads[r.ID-1]
	if r.Index < asked.lastWrite {
		fail(readsAreFresh, "server %d gives read %d the read index %d, but %v was committed before that read arrived", s.id, r.ID, r.Index, c.committed[asked.lastWrite])
	}
	if heard := c.those(func(o *server) bool { return o == s || s.heard[o.id] > asked.arrived }); !quorum(heard) {
		fail(readsAreConfirmed, "server %d allows read %d. Since that read arrived, only servers %v have accepted it as the leader, which are not a quorum of %v",
			s.id, r.ID, IDs[int](heard), s.last().inForce)
	}
}

// checkElectable fails if a server that lacks a committed entry could win an election. It does not wait
// for that election, which few runs would ever hold.
func (c *cluster) checkElectable() {
	committed := c.committed[len(c.committed)-1]
	for _, s := range c.servers {
		if !s.has(committed) && c.couldWin(s) {
			fail(leaderCompleteness, "%v is committed, and servers %v have it. Server %d lacks it, but could win an election: its log is up to date for servers %v, a quorum of %v",
				committed, IDs[int](c.those(func(o *server) bool { return o.has(committed) })), s.id, IDs[int](c.couldVoteFor(s)), s.last().inForce)
		}
	}
}

// couldWin reports whether s is a voter whose log is good enough to win an election.
func (c *cluster) couldWin(s *server) bool {
	inForce := s.last().inForce
	return (inForce.Voters | inForce.OldVoters).has(s.id) && inForce.quorum(c.couldVoteFor(s))
}

// couldVoteFor returns the servers for which the log of s is up to date (RV-2).
func (c *cluster) couldVoteFor(s *server) Set {
	return c.those(func(o *server) bool { return cmp.Or(s.last().Term-o.last().Term, s.last().Index-o.last().Index) >= 0 })
}

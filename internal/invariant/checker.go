// Package invariant checks what Raft promises, after every step of a cluster: the five
// properties of Figure 3 of the paper, and the rules that make them true.
//
// There are two main types. A [Checker] watches all servers of one cluster. The program that
// runs the cluster calls it after each step, each save and each applied entry. The first call
// that finds a broken rule returns a [Violation]. The checker needs the whole run, because most
// rules are about two servers or two moments: two leaders of one term can follow each other,
// and a vote must survive a crash.
//
//	checker.go     the names of the rules, and the methods to call
//	elections.go   logs.go  commits.go
//	durability.go  no message promises more than is on a disk
//	snapshots.go   membership.go  reads.go
package invariant

import (
	"fmt"
	"slices"

	"raftkv/raft"
)

// The names of the invariants, as in [Violation].
const (
	ElectionSafety     = "election safety"      // at most one leader in a term (Figure 3)
	LeaderAppendOnly   = "leader append-only"   // a leader only adds to its log (Figure 3)
	LogMatching        = "log matching"         // entries with the same index and term are equal, and so are the logs before them (Figure 3)
	LeaderCompleteness = "leader completeness"  // every later leader has all committed entries (Figure 3)
	StateMachineSafety = "state machine safety" // no two servers apply different entries at an index (Figure 3)
	Monotonicity       = "monotonicity"         // term, commit index and applied index never decrease
	Progress           = "progress"             // matchIndex < nextIndex, and both are within the leader's log
	VoteOnce           = "vote once"            // a server votes once in a term, also after a crash
	Durability         = "durability"           // no message, vote or commit relies on something that a crash can lose
	Truth              = "truth"                // the messages of a leader describe its log
	Membership         = "membership"           // only members vote, and only one change is made at a time (§6)
	Snapshots          = "snapshots"            // a snapshot has only committed entries, and replaces no others (§7)
	Reads              = "reads"                // a read sees everything that was committed before it (§8, thesis 6.4)
	Leases             = "leases"               // while a lease is valid, no other server can commit (thesis 6.4.1)
	Transfers          = "transfers"            // a server that is told to take over can win (thesis 3.10)
)

// Violation is the error of all methods of [Checker].
type Violation struct {
	Invariant string // one of the names above
	Server    raft.ServerID
	Detail    string
}

func (v *Violation) Error() string {
	return fmt.Sprintf("%s: server %d %s", v.Invariant, v.Server, v.Detail)
}

// View is what the checker sees of a server.
type View interface {
	Status() raft.Status
	Entry(raft.Index) (e raft.LogEntry, ok bool)
}

// Checker watches one cluster. Its methods return a *[Violation] if an invariant is broken.
// After the first violation, the other answers mean nothing. The methods must not be called at
// the same time.
//
// The checker verifies everything that a server says, so a broken server cannot make it panic.
// The cost of a call depends on what has changed, not on the length of the log.
type Checker struct {
	// Set Volatile before the first step if the core has no disk and asks for no Save. Then
	// everything that the core knows counts as durable.
	Volatile bool

	servers []*server // all members that ever were, by id

	leaderOf   map[raft.Term]raft.ServerID // over the whole run
	lastLeader raft.Term                   // the highest of these terms

	// seen[i] has every entry that any log ever had at index i.
	seen [][]seenEntry

	committed []raft.Term        // the term of each committed entry, by index; [0] is 0
	commits   []commitPoint      // how far the leader of each term has committed, by term
	applied   []raft.CommitEntry // what the first server has applied at each index

	changes   []change // the committed configurations; the first has index 0
	snapshots map[raft.Index]raft.Snapshot
}

// server is what the checker knows about a server.
type server struct {
	id     raft.ServerID
	status raft.Status // after its latest step
	log    terms       // the term of each entry, also of those that a snapshot has replaced

	disk    disk           // what survives a crash
	unsaved bool           // a Save is not durable yet
	rewrite raft.Index     // the lowest index that this Save can change, or 0
	waiting []raft.Message // messages that wait for this Save

	delivered raft.Index // the last entry in Effects.Commit since the last start
	applied   raft.Index // the last applied entry since the last start

	// The server has told the leader of ackedTerm that their logs are equal up to acked.
	ackedTerm raft.Term
	acked     raft.Index

	// The configurations in the log and the snapshot, oldest first. The last one is in force. A
	// server that waits to be added has none.
	configurations []change
	addedAfter     raft.Index // as in raft.Config

	answered answers                    // rounds that this server has answered
	reads    map[raft.RequestID]reading // reads without an answer

	// releasedTerm and releasedRound say when this server, as leader, has told another one to
	// take over. timeoutNowTerm is the term in which it was told so itself.
	releasedTerm   raft.Term
	releasedRound  raft.Round
	timeoutNowTerm raft.Term

	// If the server has lost its disk: what was there, and what it had answered. Its old
	// replies can still arrive.
	oldDisk    disk
	oldAnswers answers
}

// terms has the term of each entry of a log, by index. [0] is 0.
type terms []raft.Term

func (t terms) last() raft.Index { return raft.Index(len(t) - 1) }

// has reports whether the entry at index i has the given term.
func (t terms) has(i raft.Index, term raft.Term) bool {
	return i < raft.Index(len(t)) && t[i] == term
}

// New returns the checker of a new cluster. If a disk is not empty, call Restarted.
func New(voters ...raft.ServerID) *Checker {
	c := &Checker{
		leaderOf:  map[raft.Term]raft.ServerID{},
		seen:      make([][]seenEntry, 1),
		committed: make([]raft.Term, 1),
		applied:   make([]raft.CommitEntry, 1),
		changes:   []change{{0, raft.NewConfiguration(voters...)}},
		snapshots: map[raft.Index]raft.Snapshot{},
	}
	for _, id := range c.changes[0].Voters {
		s := newServer(id)
		s.configurations = slices.Clone(c.changes)
		c.servers = append(c.servers, s)
	}
	return c
}

func newServer(id raft.ServerID) *server {
	return &server{id: id, log: make(terms, 1), disk: disk{log: make(terms, 1)}}
}

// Joined must be called before the first start of a server that waits to be added. If there was
// a server with this id, it has lost its disk.
func (c *Checker) Joined(id raft.ServerID) { c.Replaced(id, 0) }

// Replaced is like Joined. addedAfter is that of raft.Config.
func (c *Checker) Replaced(id raft.ServerID, addedAfter raft.Index) {
	s := newServer(id)
	s.addedAfter = addedAfter
	for i, o := range c.servers {
		if o.id == id {
			s.oldDisk, s.oldAnswers = o.disk, o.answered
			c.servers[i] = s
			return
		}
	}
	c.servers = append(c.servers, s)
}

// AfterStep must be called after each Step, before the effects are carried out. The effects
// must be those of this one step. The effects of a start need no check.
func (c *Checker) AfterStep(id raft.ServerID, view View, effects raft.Effects) error {
	s, err := c.server(id)
	if err != nil {
		return err
	}
	before, now := s.status, view.Status()
	counted := s.inForce() // the step can have changed it

	// The log comes first, because the other checks rely on it.
	if err := s.checkCompaction(before, now, effects); err != nil {
		return err
	}
	changed, err := c.checkLog(s, now, view, effects.Save)
	if err != nil {
		return err
	}
	if now.SnapshotIndex > before.SnapshotIndex && !s.log.has(now.SnapshotIndex, c.committedTerm(now.SnapshotIndex)) {
		return s.violates(Snapshots, "has a snapshot up to index %d, but another entry there in its log", now.SnapshotIndex)
	}
	if err := c.checkAppendOnly(s, now, changed); err != nil {
		return err
	}
	s.status = now
	if c.Volatile {
		s.disk = disk{term: now.Term, vote: now.VotedFor, log: s.log}
	} else if err := c.checkSave(s, before, changed, effects.Save); err != nil {
		return err
	}
	if now.State == raft.Leader && (before.State != raft.Leader || before.Term != now.Term) {
		if err := c.checkElected(s); err != nil {
			return err
		}
	}
	if err := checkMonotonicity(s, before, now); err != nil {
		return err
	}
	if err := s.checkCandidate(before); err != nil {
		return err
	}
	if now.CommitIndex > before.CommitIndex {
		if err := c.checkCommit(s, before, counted); err != nil {
			return err
		}
	}
	if err := c.checkChange(s, changed); err != nil {
		return err
	}
	if err := c.checkAnswers(s, counted, effects.Answers); err != nil {
		return err
	}
	for _, e := range effects.Commit {
		if err := c.checkDelivered(s, e, &s.delivered); err != nil {
			return err
		}
		if e.Index > now.CommitIndex {
			return s.violates(StateMachineSafety, "gives out index %d, but its commit index is %d", e.Index, now.CommitIndex)
		}
	}
	if now.State == raft.Leader {
		if err := c.checkProgress(s, view); err != nil {
			return err
		}
	}
	if len(effects.Rejected) > 0 {
		return s.violates(Truth, "gets a message that no correct server sends: %v", effects.Rejected[0])
	}
	return c.checkMessages(s, effects)
}

// AfterSave must be called when a Save is durable, before Saved is stepped and before the
// messages of SendAfter leave.
func (c *Checker) AfterSave(id raft.ServerID, save raft.Save) error {
	s, err := c.server(id)
	if err != nil || !save.Needed() {
		return err
	}
	if err := c.write(s, save); err != nil {
		return err
	}
	s.unsaved, s.rewrite = false, 0
	waiting := s.waiting
	s.waiting = s.waiting[:0]
	for _, m := range waiting {
		if err := c.checkLeaving(s, m); err != nil {
			return err
		}
	}
	return nil
}

// Restarted must be called when a server starts with a disk that is not empty.
func (c *Checker) Restarted(id raft.ServerID, saved raft.PersistentState) error {
	s, err := c.server(id)
	if err != nil {
		return err
	}
	if err := c.checkStored(s, saved.Snapshot); err != nil {
		return err
	}
	log, err := c.checkStart(s, saved)
	if err != nil {
		return err
	}
	if err := s.checkReload(saved); err != nil {
		return err
	}
	for _, e := range saved.Entries {
		if err := c.checkEntry(s, log, e); err != nil {
			return err
		}
		log = append(log, e.Term)
	}
	s.log = log
	s.disk = disk{saved.CurrentTerm, saved.VotedFor, slices.Clone(log), saved.Snapshot.Index}
	if saved.Snapshot.Index > 0 {
		s.configurations = c.changesUpTo(saved.Snapshot.Index)
		c.findChanges(s, saved.Snapshot.Index+1)
	} else {
		s.configurations = s.configurations[:min(1, len(s.configurations))]
		if len(s.configurations) > 0 && s.configurations[0].index > 0 {
			s.configurations = nil // it waits to be added, and has no snapshot
		}
		c.findChanges(s, 1)
	}
	s.status = raft.Status{
		ID: id, Term: saved.CurrentTerm, VotedFor: saved.VotedFor, CommitIndex: saved.Snapshot.Index,
		LastIndex: log.last(), LastTerm: log[log.last()], SavedIndex: log.last(),
		FirstIndex: saved.Start.Index + 1, SnapshotIndex: saved.Snapshot.Index,
	}
	s.unsaved, s.rewrite, s.waiting, s.reads = false, 0, nil, nil
	s.delivered, s.applied = saved.Snapshot.Index, 0
	return nil
}

// Applied must be called when a state machine has applied an entry.
func (c *Checker) Applied(id raft.ServerID, e raft.CommitEntry) error {
	s, err := c.server(id)
	if err != nil {
		return err
	}
	if e.Index > s.delivered {
		return s.violates(StateMachineSafety, "applies index %d, but only %d was given out", e.Index, s.delivered)
	}
	return c.checkDelivered(s, e, &s.applied)
}

func (c *Checker) server(id raft.ServerID) (*server, error) {
	for _, s := range c.servers {
		if s.id == id {
			return s, nil
		}
	}
	return nil, &Violation{Membership, id, "never joined the cluster"}
}

func (s *server) violates(invariant, format string, args ...any) error {
	return &Violation{invariant, s.id, fmt.Sprintf(format, args...)}
}

// checkMonotonicity compares the states before and after a step.
func checkMonotonicity(s *server, before, now raft.Status) error {
	switch {
	case now.Term < before.Term:
		return s.violates(Monotonicity, "went back from term %d to %d", before.Term, now.Term)
	case now.CommitIndex < before.CommitIndex:
		return s.violates(Monotonicity, "went back from commit index %d to %d", before.CommitIndex, now.CommitIndex)
	case now.SnapshotIndex < before.SnapshotIndex:
		return s.violates(Monotonicity, "went back from a snapshot up to index %d to one up to %d", before.SnapshotIndex, now.SnapshotIndex)
	case now.LastApplied < before.LastApplied:
		return s.violates(Monotonicity, "went back from applied index %d to %d", before.LastApplied, now.LastApplied)
	case now.CommitIndex > now.LastIndex:
		return s.violates(Monotonicity, "has commit index %d, but its log ends at %d", now.CommitIndex, now.LastIndex)
	case now.LastApplied > now.CommitIndex:
		return s.violates(Monotonicity, "has applied index %d, but committed only %d", now.LastApplied, now.CommitIndex)
	case now.Term == before.Term && before.VotedFor != raft.None && now.VotedFor != before.VotedFor:
		return s.violates(VoteOnce, "voted for %d in term %d and now says %d", before.VotedFor, now.Term, now.VotedFor)
	}
	return nil
}

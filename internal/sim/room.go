package sim

import (
	"fmt"
	"slices"
	"time"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// In Profile.Limits a server has so little memory that the clients fill it, and deletes and expiry
// free it again. Faults temporarily take away more memory, or leave a disk nearly full. This file
// injects those faults, and checks what a leader accepts and refuses while it is short of memory or
// disk space.

// limitsLedger records what the checks in this file need to know about earlier events.
type limitsLedger struct {
	submitted    map[string]submittedAttempt        // by the encoded command
	executed     map[store.Identity]executedAttempt // the latest execution of each write
	notAppliedAt map[store.Identity]int64           // for each write: the latest arrival time of an attempt that was answered with DiskFull and not_applied
	memory       store.Memory                       // the memory in use after the last applied entry
	refusal      *fullRefusal                       // the latest refusal; nil once a leader accepts a growing write again
}

// submittedAttempt is a command that a leader has given to Raft.
type submittedAttempt struct {
	arrived int64    // the logical time (simulation.tick) at which the leader got the request; it can submit the command much later
	short   shortage // what the leader was short of when it submitted the command; with a shortage, the command must not grow the store
}

type executedAttempt struct {
	index      raft.Index
	arrived    int64 // see submittedAttempt
	generation int   // distinguishes successive sessions with the same client ID
}

type fullRefusal struct {
	server *node
	room   replica.Room
}

type shortage struct{ memory, disk bool }

func newLimitsLedger() limitsLedger {
	return limitsLedger{
		submitted: map[string]submittedAttempt{}, executed: map[store.Identity]executedAttempt{}, notAppliedAt: map[store.Identity]int64{},
	}
}

// drawLimits draws how much memory the servers have, and how often a shortage of memory or disk space
// occurs.
func (d *plan) drawLimits(s *rng) {
	const perClient = 400 // roughly the bytes of one session
	if !s.oneIn(4) {
		d.memoryBytes = uint64(perClient * s.between(3, 2*(d.clients+len(d.applications))))
	}
	d.shortageEvery = pick(s, 200*time.Millisecond, time.Second, 3*time.Second)
	d.operations *= 2
	d.clientLoss = max(d.clientLoss, pick(s, 0, 50, 150)) // so that clients retry
	d.mustRecoverIn += time.Minute                        // all sessions must expire, even if a clock is slow
	d.drawTimeouts(s)
}

// roomOf returns a server's memory limit and free disk space. It returns the zero value, which
// means no limits, without Profile.Limits and after the simulator has stopped injecting faults.
func (s *simulation) roomOf(n *node) replica.Room {
	if !s.profile.Limits || s.healed {
		return replica.Room{}
	}
	room := replica.Room{MemoryBytes: s.plan.memoryBytes, DiskKnown: true, DiskBytes: 1 << 30}
	if n.lessMemory > 0 {
		room.MemoryBytes = n.lessMemory
	}
	if n.nearlyFull > 0 {
		room.DiskBytes = -1
	}
	return room
}

// scheduleShortage injects shortages at random intervals until all faults end. Each shortage lowers a
// leader's memory limit, or nearly fills the disk of a leader or of a random set of servers.
func (s *simulation) scheduleShortage(random *rng) {
	s.after(random.around(s.plan.shortageEvery), func() {
		if s.healed {
			return
		}
		n := s.someLeader(s.nodes[random.below(len(s.nodes))], random)
		lasts, disk, spare := random.around(s.plan.shortageEvery/2), random.oneIn(2), random.between(1, 500)
		switch {
		case !s.decide(takeRoom, int(n.id), 0, n.up):
		case disk && spare%2 == 0:
			s.nearlyFillDisk(n, lasts)
		case disk:
			for i, other := range s.nodes {
				if spare>>(i+1)%2 == 1 {
					s.nearlyFillDisk(other, 2*lasts)
				}
			}
		case n.up:
			n.lessMemory = n.store().Bytes() + uint64(spare)
			s.lastingFault(fmt.Sprintf("server %d has little memory", n.id), n, lasts, func() { n.lessMemory = 0 })
		}
		s.scheduleShortage(random)
	})
}

func (s *simulation) nearlyFillDisk(n *node, lasts time.Duration) {
	n.nearlyFull++
	s.lastingFault(fmt.Sprintf("server %d's disk is nearly full", n.id), n, lasts, func() { n.nearlyFull-- })
}

// noteArrival records when a write has reached the server that accepts or refuses it.
func (s *simulation) noteArrival(r *request) {
	if s.profile.Limits {
		r.arrived = s.tick()
	}
}

// shortageOf reports whether a leader is short of memory or of disk space. It implements the rule of
// kvservice/replica/room.go a second time, without the store's code.
func (s *simulation) shortageOf(n *node) shortage {
	room, results := s.roomOf(n), n.store().Sessions().ResultBytes()
	counted := n.store().Bytes() - results + min(results, room.MemoryBytes/2)
	followers := n.service.peers.mustRefuse && n.service.peers.term == n.status.Term
	return shortage{memory: room.MemoryBytes > 0 && counted >= room.MemoryBytes, disk: room.DiskBytes < 0 || followers}
}

// writesOf returns the writes in a command that can have their own client ID and request ID: the
// operations of a batch that has no request ID itself, or else the whole command.
func writesOf(c *store.Command) []store.Command {
	if c.Kind == store.KindBatch && c.RequestID == 0 {
		return c.Operations
	}
	return []store.Command{*c}
}

// noteSubmitted records a command that a leader submits to Raft for a request. Before a leader
// refuses a write, it can submit a read in order to wait for earlier attempts of that write that
// are still in flight. noteSubmitted returns false for such a read, and true for the request's own
// command.
func (s *simulation) noteSubmitted(n *node, r *request, command []byte) (own bool) {
	if !s.profile.Limits {
		return true
	}
	if c, err := store.Decode(command); err == nil && c.Kind != r.command.Kind {
		s.count(EarlierAttemptsAwaited)
		return false
	}
	short := s.shortageOf(n)
	if r.command.Grows() {
		s.countAdmitted(n, short)
		s.checkRetryInLog(n, r, short)
	}
	// If the server did not issue the client's ID, the session can begin or expire between the
	// leader's check and the moment at which the entry is applied. The leader cannot know whether
	// such a write is a retry, so the write is allowed to grow the store.
	if slices.ContainsFunc(writesOf(&r.command), func(w store.Command) bool {
		if store.IsKey(w.ClientID) {
			return s.plan.sessionsEnd() && n.store().Sessions().Has(string(w.ClientID))
		}
		return w.RequestID > 0 && !store.IsIssued(w.ClientID)
	}) {
		short = shortage{}
	}
	s.room.submitted[string(command)] = submittedAttempt{r.arrived, short}
	return true
}

// checkRetryInLog checks that a leader that is short of disk space does not append a command that
// contains only retries. The exception is when a session or a key is overdue to expire, because only
// a log entry can expire it.
func (s *simulation) checkRetryInLog(n *node, r *request, short shortage) {
	sessionsLeft, _ := n.store().Sessions().UntilExpiry()
	keysLeft, deadlines := n.store().UntilExpiry()
	if !short.disk || sessionsLeft == 0 || deadlines && keysLeft == 0 {
		return
	}
	if !slices.ContainsFunc(writesOf(&r.command), func(w store.Command) bool {
		return w.RequestID > 0 && n.store().Sessions().IsNew(string(w.ClientID), w.RequestID)
	}) {
		s.fail("room", "server %d is short of disk space, but puts %s into the log", n.id, describe(r.command))
	}
}

// checkAnswerWithoutEntry checks an answer that a leader gives from its state, without a log entry.
// The leader must not execute a write this way, and each retry must get the result of its first
// attempt.
func (s *simulation) checkAnswerWithoutEntry(n *node, r *request, result *store.Applied) {
	s.count(RetryWithoutEntry)
	for i, a := range operations(result) {
		c := &r.command
		if result.Operations != nil {
			c = &r.command.Operations[i]
		}
		switch {
		case c.Kind == store.KindGet && a.Event == store.EventCommitted:
			s.checkRead(n, c.Key, a.Result)
		case a.Event == store.EventCommitted:
			s.fail("room", "server %d executes %s without an entry", n.id, describe(*c))
		case int(n.store().AppliedIndex()) < len(s.applied)-1: // the model is ahead of this server
		case r.command.RequestID > 0 && result.Operations != nil:
			s.checkResult(n.store().AppliedIndex(), c, s.requestOf(&r.command, i), &a)
		default:
			s.checkResult(n.store().AppliedIndex(), c, s.requestOf(c, 0), &a)
		}
	}
}

// countAdmitted updates the coverage counters when a leader accepts a command that can grow the
// store.
func (s *simulation) countAdmitted(n *node, short shortage) {
	last := s.room.refusal
	switch {
	case short != shortage{}:
		s.count(RepeatedWhenFull)
	case last != nil && !s.healed: // a recovery after all faults have ended does not count, because every run has one
		s.room.refusal = nil
		s.count(RoomRegained)
		s.coverage[RunRecovered] = 1
		if last.server == n && last.room == s.roomOf(n) {
			s.count(MemoryFreed)
		}
	}
}

// checkRefusal checks a DiskFull answer. The leader must really be short of memory or disk space,
// and the command must be able to grow the store. The outcome not_applied is correct only if no
// attempt of the same write that reached a leader before this attempt has been applied.
func (s *simulation) checkRefusal(n *node, r *request, outcome api.Outcome) {
	short := s.shortageOf(n)
	switch {
	case short.memory:
		s.count(RefusedForMemory)
	case s.roomOf(n).DiskBytes < 0:
		s.count(RefusedForDisk)
	case n.service.peers.canRefuse:
		s.count(RefusedForDisk)
		s.count(RefusedForFollowers)
	default:
		s.fail("room", "server %d has room, but refuses %s", n.id, describe(r.command))
	}
	s.coverage[RunFull] = 1
	s.room.refusal = &fullRefusal{n, s.roomOf(n)}
	if allowedWhenFull(r.command) {
		s.fail("room", "server %d refuses %s, which stores nothing more", n.id, describe(r.command))
	}
	writes := writesOf(&r.command)
	if outcome == api.OutcomeUnknown {
		if len(writes) == 1 {
			s.fail("honest refusal", "server %d does not look up %s", n.id, describe(r.command))
		}
		return
	}
	for _, w := range writes {
		if w.RequestID == 0 {
			continue
		}
		id := w.Identity()
		s.room.notAppliedAt[id] = max(s.room.notAppliedAt[id], r.arrived)
		e, done := s.room.executed[id]
		if session := s.sessions.latest[w.ClientID]; done && e.arrived < r.arrived && session.open && session.generation == e.generation {
			s.fail("honest refusal", "server %d says that %s was not applied, but index %d has applied it", n.id, describe(w), e.index)
		}
	}
}

// allowedWhenFull reports whether a full store must accept a command. In general a full store can
// refuse a renewal, because renewing a key without a TTL adds a TTL, which takes memory. But
// lockKey always has a TTL already, so a full store must accept its renewal.
func allowedWhenFull(c store.Command) bool {
	switch c.Kind {
	case store.KindBatch, store.KindTxn:
		return !slices.ContainsFunc(c.Operations, func(o store.Command) bool { return !allowedWhenFull(o) })
	case store.KindPut, store.KindPutTTL, store.KindAppend, store.KindCAS, store.KindAdd:
		return false
	default:
		return c.Kind != store.KindRenew || c.Key == lockKey
	}
}

// checkStored checks an entry when the first of the servers applies it. If the leader was short of
// memory or disk space when it submitted the entry, the entry must not add keys, and with a
// shortage of memory it must not add TTLs either. It is also a failure if a later attempt of the
// same write was answered with not_applied, because this entry makes that answer wrong.
func (s *simulation) checkStored(n *node, e raft.CommitEntry, c *store.Command, result *store.Applied) {
	before, now := s.room.memory, n.store().Memory()
	s.room.memory = now
	sent, ofClient := s.room.submitted[string(e.Command)]
	if !ofClient {
		if result.Expired > 0 && result.Identity == (store.Identity{}) {
			s.count(ExpiredWithoutWrite)
		}
		return
	}
	if sent.short != (shortage{}) && now.Keys > before.Keys || sent.short.memory && now.Lifetimes > before.Lifetimes {
		s.fail("room", "index %d: a leader without room has taken %s: the memory was %+v and is %+v", e.Index, describe(*c), before, now)
	}
	if sent.short.memory && c.Kind == store.KindRenew && result.Result.Status == api.StatusOK {
		s.count(RenewedWhenFull)
	}
	for _, a := range append([]store.Applied{*result}, result.Operations...) {
		if a.Identity.RequestID == 0 || a.Event != store.EventCommitted {
			continue
		}
		if s.room.notAppliedAt[a.Identity] > sent.arrived {
			s.fail("honest refusal", "index %d applies request %d of %q, but a later attempt has heard that it was not applied",
				e.Index, a.Identity.RequestID, a.Identity.ClientID)
		}
		if session := s.sessions.latest[a.Identity.ClientID]; session != nil {
			s.room.executed[a.Identity] = executedAttempt{e.Index, sent.arrived, session.generation}
		}
	}
}

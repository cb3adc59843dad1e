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

// In Profile.Limits the memory of a server is so small that the clients fill it, and deletes and
// expiry free it again. Faults take more memory away for a while, or leave a disk nearly full. The
// rules for a leader without room are checked here.

// roomLedger is what these rules need to know.
type roomLedger struct {
	copies   map[string]submittedCopy        // by the bytes of the command
	executed map[store.Identity]executedCopy // the latest execution of each write
	denied   map[store.Identity]int64        // when the last attempt arrived that got DiskFull and not_applied
	memory   store.Memory                    // after the last entry
	refusal  *roomRefusal                    // the last one, until a leader takes such a write again
}

// submittedCopy is a command that a leader has given to Raft.
type submittedCopy struct {
	arrived int64    // when the leader got the request, which can be long before it submits the command
	short   shortage // for which it must not store more
}

type executedCopy struct {
	index      raft.Index
	arrived    int64 // see submittedCopy
	generation int   // of its session
}

type roomRefusal struct {
	server *node
	room   replica.Room
}

type shortage struct{ memory, disk bool }

func newRoomLedger() roomLedger {
	return roomLedger{
		copies: map[string]submittedCopy{}, executed: map[store.Identity]executedCopy{}, denied: map[store.Identity]int64{},
	}
}

// drawLimits draws how much memory the servers have, and how often they lose room.
func (d *plan) drawLimits(s *rng) {
	const perClient = 400 // about what a session takes
	if !s.oneIn(4) {
		d.memoryBytes = uint64(perClient * s.between(3, 2*(d.clients+len(d.applications))))
	}
	d.shortageEvery = pick(s, 200*time.Millisecond, time.Second, 3*time.Second)
	d.operations *= 2
	d.clientLoss = max(d.clientLoss, pick(s, 0, 50, 150)) // so that clients repeat
	d.mustRecoverIn += time.Minute                        // all sessions must expire, also by a slow clock
	d.drawTimeouts(s)
}

// roomOf returns what a server can use. When all faults end, the operator gives it enough.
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

// scheduleShortage takes memory from a leader, or disk space from a leader or from any servers, after a random time, again and again.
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

// noteArrival notes when a write has reached the server that decides about it.
func (s *simulation) noteArrival(r *request) {
	if s.profile.Limits {
		r.arrived = s.tick()
	}
}

// shortageOf says what a leader lacks, by the rule of docs/operate.md.
func (s *simulation) shortageOf(n *node) shortage {
	room, results := s.roomOf(n), n.store().Sessions().ResultBytes()
	counted := n.store().Bytes() - results + min(results, room.MemoryBytes/2)
	followers := n.service.peers.mustRefuse && n.service.peers.term == n.status.Term
	return shortage{memory: room.MemoryBytes > 0 && counted >= room.MemoryBytes, disk: room.DiskBytes < 0 || followers}
}

// writesOf returns the parts of a command that can have an identity.
func writesOf(c *store.Command) []store.Command {
	if c.Kind == store.KindBatch && c.RequestID == 0 {
		return c.Operations
	}
	return []store.Command{*c}
}

// noteCopy notes a command that a leader gives to Raft for a request. It returns false if that is
// not the request's own, but the read with which the leader waits for earlier attempts.
func (s *simulation) noteCopy(n *node, r *request, command []byte) (own bool) {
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
	// A session that is not issued can end, or begin, between the leader's look and the entry.
	if slices.ContainsFunc(writesOf(&r.command), func(w store.Command) bool {
		if store.IsKey(w.ClientID) {
			return s.plan.sessionsEnd() && n.store().Sessions().Has(string(w.ClientID))
		}
		return w.RequestID > 0 && !store.IsIssued(w.ClientID)
	}) {
		short = shortage{}
	}
	s.room.copies[string(command)] = submittedCopy{r.arrived, short}
	return true
}

// checkRetryInLog demands that a leader that is short of disk space does not put the values of a mere
// retry into the log. Overdue expiry is the exception, because only an entry can carry it out.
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

// checkAnswerWithoutEntry demands that a leader that answers from its state executes no write, and
// that each retry gets the result of its first attempt.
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

// countAdmitted counts a command that can store more.
func (s *simulation) countAdmitted(n *node, short shortage) {
	last := s.room.refusal
	switch {
	case short != shortage{}:
		s.count(RepeatedWhenFull)
	case last != nil && !s.healed: // after that every run must recover
		s.room.refusal = nil
		s.count(RoomRegained)
		s.coverage[RunRecovered] = 1
		if last.server == n && last.room == s.roomOf(n) {
			s.count(MemoryFreed)
		}
	}
}

// checkRefusal demands that a leader refuses only what needs room that it lacks, and that it says
// "not applied" only if that is true of all attempts that a leader had before this one came.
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
	s.room.refusal = &roomRefusal{n, s.roomOf(n)}
	if needsNoRoom(r.command) {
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
		s.room.denied[id] = max(s.room.denied[id], r.arrived)
		e, done := s.room.executed[id]
		if session := s.sessions.latest[w.ClientID]; done && e.arrived < r.arrived && session.open && session.generation == e.generation {
			s.fail("honest refusal", "server %d says that %s was not applied, but index %d has applied it", n.id, describe(w), e.index)
		}
	}
}

// needsNoRoom reports whether a full store must take a command. The lock always has a lifetime.
func needsNoRoom(c store.Command) bool {
	switch c.Kind {
	case store.KindBatch, store.KindTxn:
		return !slices.ContainsFunc(c.Operations, func(o store.Command) bool { return !needsNoRoom(o) })
	case store.KindPut, store.KindPutTTL, store.KindAppend, store.KindCAS, store.KindAdd:
		return false
	default:
		return c.Kind != store.KindRenew || c.Key == lockKey
	}
}

// checkStored looks at an entry that the first server has applied. A leader without room must not
// have let it store more, and no client must have heard that it was not applied.
func (s *simulation) checkStored(n *node, e raft.CommitEntry, c *store.Command, result *store.Applied) {
	before, now := s.room.memory, n.store().Memory()
	s.room.memory = now
	sent, ofClient := s.room.copies[string(e.Command)]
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
		if s.room.denied[a.Identity] > sent.arrived {
			s.fail("honest refusal", "index %d applies request %d of %q, but a later attempt has heard that it was not applied",
				e.Index, a.Identity.RequestID, a.Identity.ClientID)
		}
		if session := s.sessions.latest[a.Identity.ClientID]; session != nil {
			s.room.executed[a.Identity] = executedCopy{e.Index, sent.arrived, session.generation}
		}
	}
}

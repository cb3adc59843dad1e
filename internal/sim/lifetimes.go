package sim

import (
	"maps"
	"slices"
	"time"

	"raftkv/api"
	"raftkv/internal/sim/model"
	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// Keys expire by the log time, which is a clock that advances with the timestamps that the leaders
// put into log entries. If no client writes, the leader appends ticks: entries that only advance
// the log time. Package model knows only the log time. This file compares each expiry with the
// simulator's true time: a key must expire neither early nor late.
//
// A key can expire only while a leader works. So the check for late expiry counts only the time under
// a steady leader: a leader that is running, has applied all committed entries, and applies new
// entries within one pollInterval.

const (
	// pollInterval is how often the simulator checks whether the leader is steady.
	pollInterval = 50 * time.Millisecond

	// lateByTicks is how late a key can expire under a steady leader: 100 ms, plus the time to commit
	// the last command and the tick that expires the key. A commit can take two poll intervals while
	// the leader still counts as steady.
	lateByTicks = 100*time.Millisecond + 4*pollInterval

	// lateByChange is the extra delay allowed for each leader change. A new leader continues the log
	// time from the last timestamp in the log, which can be up to a second old, and the new leader
	// must commit a tick of its own.
	lateByChange = time.Second + replica.TickInterval + 2*pollInterval

	// lateByRefusal is the extra delay allowed for each tick that Raft refuses: the time until the
	// leader tries the next tick.
	lateByRefusal = 100*time.Millisecond + replica.TickInterval
)

// keyTTL is the latest TTL that a key was given.
type keyTTL struct {
	ttl    time.Duration
	sentAt time.Duration // when the client first sent the put or the renewal
	from   steadiness    // the counters at the moment when the first server applied that write
}

// steadiness has counters, since the start of the run, from which the allowed delay of an expiry is
// computed.
type steadiness struct {
	steady   time.Duration // the total time under a steady leader
	changes  int           // how often the steady leader has changed
	refusals int           // how many ticks Raft has refused
}

// firstSend records when a client first sent a write, and a description of that write.
type firstSend struct {
	at   time.Duration
	text string
}

// scheduleTick periodically lets a server's replica decide whether it must write a tick, which is an
// entry that only advances the log time.
func (s *simulation) scheduleTick(n *node) {
	s.schedule(n, s.now()+replica.TickInterval, func(s *simulation, n *node) {
		if n.pausedUntil <= s.now() {
			n.service.replica.Tick(s.monotonic(n))
			if s.profile.Limits {
				s.pollPeers(n)
			}
		}
		s.scheduleTick(n)
	})
}

// ownSubmitted is called with Raft's answer to a command that the server itself has submitted. If
// Raft refuses a tick, for example during a leadership transfer, expiry is delayed.
func (s *simulation) ownSubmitted(err error) {
	if err != nil {
		s.steadiness.refusals++
	}
}

// noteSend notes the first attempt of an application's write.
func (s *simulation) noteSend(call *clientCall) {
	if call.then == nil || call.command.RequestID == 0 {
		return
	}
	if id := call.command.Identity(); s.firstSends[id].text == "" {
		s.firstSends[id] = firstSend{s.now(), describe(call.command)}
	}
}

// noteExecuted records the TTLs that an executed operation has set or removed. It also checks that
// the operation is the one that the client sent.
func (s *simulation) noteExecuted(at raft.Index, c *store.Command, id store.Identity, result model.Result) {
	sent, known := s.firstSends[id]
	if known && sent.text != describe(*c) {
		s.fail("model", "index %d has %s, but the client has sent %s", at, describe(*c), sent.text)
	}
	if !known || result.Status != string(api.StatusOK) {
		return // only applications use keys with a TTL
	}
	for _, o := range append([]store.Command{*c}, c.Operations...) {
		if o.TTLMillis > 0 {
			s.lifetimes[o.Key] = keyTTL{time.Duration(o.TTLMillis) * time.Millisecond, sent.at, s.steadiness}
		} else if !s.data.HasDeadline(o.Key) {
			delete(s.lifetimes, o.Key)
		}
	}
}

// checkEarlyExpiry is called when a key expires. It checks that the key has lived for its whole TTL,
// counted from the client's first attempt.
func (s *simulation) checkEarlyExpiry(at raft.Index, key string) {
	l := s.lifetimes[key]
	delete(s.lifetimes, key)
	s.count(ItemExpired)
	if s.steadiness.changes > l.from.changes {
		s.count(ExpiredUnderAnotherLeader)
	}
	if lived := s.now() - l.sentAt; lived < l.ttl && s.plan.clockSpeed == nil {
		s.fail("early expiry", "key %s expires at index %d, %v after its client sent a TTL of %v", key, at, lived, l.ttl)
	}
}

// pollForLateExpiry runs once per pollInterval. If the leader was steady for the whole interval, it
// adds the interval to the steady time, and checks that no key has outlived its TTL by more than
// the allowed delay. The argument is the term of the last steady leader.
func (s *simulation) pollForLateExpiry(term raft.Term) {
	began, leader := s.now(), s.latestLeader()
	if leader == nil || !leader.service.replica.Ready() || int(leader.store().AppliedIndex()) < len(s.applied)-1 {
		s.after(pollInterval, func() { s.pollForLateExpiry(term) })
		return
	}
	before, given := leader.status, leader.status.LastIndex+raft.Index(leader.service.submitting)
	s.after(pollInterval, func() {
		leads := leader == s.latestLeader() && leader.status.Term == before.Term
		if leads && leader.pausedUntil <= began && leader.store().AppliedIndex() >= given {
			s.steadiness.steady += pollInterval
			if before.Term != term {
				s.steadiness.changes++
			}
			term = before.Term
			s.checkLateExpiry()
		}
		s.pollForLateExpiry(term)
	})
}

func (s *simulation) checkLateExpiry() {
	if s.plan.clockSpeed != nil {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(s.lifetimes)) {
		l := s.lifetimes[key]
		lived, changes := s.steadiness.steady-l.from.steady, s.steadiness.changes-l.from.changes
		refusals := s.steadiness.refusals - l.from.refusals
		if lived > l.ttl+lateByTicks+time.Duration(changes)*lateByChange+time.Duration(refusals)*lateByRefusal {
			s.fail("late expiry", "key %s with a TTL of %v has lived for %v under steady leaders, with %d changes of the leader",
				key, l.ttl, lived, changes)
		}
	}
}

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

// The model knows only the log time, and the leaders make that. Here each lifetime is compared
// with the true time: a key must expire neither early nor late.

const (
	// lookEvery is how often the simulator looks whether the leader is steady.
	lookEvery = 50 * time.Millisecond

	// lateByTicks is how late a key can expire under a steady leader: 100 ms, and the commits of
	// the last command and of the tick. A commit can take two looks and still count as steady.
	lateByTicks = 100*time.Millisecond + 4*lookEvery

	// lateByChange is what a change of the leader can add: the second since the old leader's last
	// tick, and one commit.
	lateByChange = time.Second + replica.TickInterval + 2*lookEvery

	// lateByRefusal is what a tick can add that Raft has refused: the time until the next.
	lateByRefusal = 100*time.Millisecond + replica.TickInterval
)

// lifetime is the latest TTL of a key.
type lifetime struct {
	ttl    time.Duration
	sentAt time.Duration // when the client first sent the put or the renewal
	from   steadiness    // when the first server applied it
}

// steadiness says how well the cluster has worked since the run began.
type steadiness struct {
	steady   time.Duration // how long there was a leader without a backlog
	changes  int           // of that leader
	refusals int           // of its ticks
}

// firstSend is when a client first sent a write, and what it asked for.
type firstSend struct {
	at   time.Duration
	text string
}

// scheduleTick lets a server's replica decide, again and again, whether it must write a tick.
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

// ownSubmitted hears whether Raft has taken a command of the server itself. A tick that is
// refused, for example during a transfer, delays expiry.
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

// executed notes the lifetimes that an operation has begun or ended.
func (s *simulation) executed(at raft.Index, c *store.Command, id store.Identity, result model.Result) {
	sent, known := s.firstSends[id]
	if known && sent.text != describe(*c) {
		s.fail("model", "index %d has %s, but the client has sent %s", at, describe(*c), sent.text)
	}
	if !known || result.Status != string(api.StatusOK) {
		return // only applications use keys with a lifetime
	}
	for _, o := range append([]store.Command{*c}, c.Operations...) {
		if o.TTLMillis > 0 {
			s.lifetimes[o.Key] = lifetime{time.Duration(o.TTLMillis) * time.Millisecond, sent.at, s.steadiness}
		} else if !s.data.HasDeadline(o.Key) {
			delete(s.lifetimes, o.Key)
		}
	}
}

// expired demands that a key has lived for its TTL, counted from the client's first attempt.
func (s *simulation) expired(at raft.Index, key string) {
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

// watchLifetimes looks, again and again, whether a key lives too long. Only the time counts in
// which the leader was steady: it ran, knew all that was committed, and applied what it was given
// before the next look. term is that of the last steady leader.
func (s *simulation) watchLifetimes(term raft.Term) {
	began, leader := s.now(), s.latestLeader()
	if leader == nil || !leader.service.replica.Ready() || int(leader.store().AppliedIndex()) < len(s.applied)-1 {
		s.after(lookEvery, func() { s.watchLifetimes(term) })
		return
	}
	before, given := leader.status, leader.status.LastIndex+raft.Index(leader.service.submitting)
	s.after(lookEvery, func() {
		leads := leader == s.latestLeader() && leader.status.Term == before.Term
		if leads && leader.pausedUntil <= began && leader.store().AppliedIndex() >= given {
			s.steadiness.steady += lookEvery
			if before.Term != term {
				s.steadiness.changes++
			}
			term = before.Term
			s.checkLifetimes()
		}
		s.watchLifetimes(term)
	})
}

func (s *simulation) checkLifetimes() {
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

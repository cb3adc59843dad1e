package sim

import (
	"errors"
	"log/slog"
	"math"
	"syscall"
	"time"

	"raftkv/internal/core"
	"raftkv/internal/trace"
	"raftkv/raft"
	"raftkv/raft/loop"
)

// newLoop returns the loop of raft/server for a core that has just started.
func (s *simulation) newLoop(n *node) *loop.Loop {
	return loop.New(loop.Config{
		CommitDelay:      s.plan.commitDelay,
		MinGathered:      s.plan.minGathered,
		AddedAfter:       n.disk.addedAfter,
		Storage:          n.disk.storage,
		Logger:           slog.New(slog.DiscardHandler),
		Publish:          func(v loop.View) { s.published(n, v) },
		Observe:          func(now raft.Status) { n.service.replica.Observe(now) },
		ObserveSnapshots: func(needed loop.NeededSnapshots) { s.checkNeeded(n, needed) },
		ObserveConfiguration: func(before, now raft.Configuration) {
			n.configuration = now
			s.countChange(n, before)
		},
	}, s.timers(n), watched{n.core, s, n})
}

// timers returns how long a server's timers run by its own clock.
func (s *simulation) timers(n *node) loop.Timing {
	rate := time.Duration(s.plan.clockRate[n.index])
	if n.timerRate != 0 {
		rate = time.Duration(n.timerRate)
	}
	if s.healed {
		rate = 1000
	}
	return loop.Timing{ElectionTimeout: s.plan.electionTimeout * rate / 1000, HeartbeatInterval: s.plan.heartbeat * rate / 1000}
}

// wake schedules the next round of the loop, if it has something to do and is not busy.
func (s *simulation) wake(n *node) {
	switch {
	case !n.up || n.busy || n.waking:
	case n.waiting.IsReady() || n.loop.Due() <= s.now():
		n.waking = true
		delay := s.plan.loopDelay
		if s.healed {
			delay = 0
		}
		s.schedule(n, max(s.now()+delay, n.pausedUntil), (*simulation).round)
	case !n.waiting.IsEmpty():
		s.checkGathering(n)
	}
}

// longestGathering is how long a leader may let requests gather.
const longestGathering = 10 * time.Millisecond

// checkGathering demands that a loop which sleeps while requests are waiting wakes up soon.
func (s *simulation) checkGathering(n *node) {
	s.count(RequestsGathered)
	if sleeps := n.loop.Due() - s.now(); sleeps > longestGathering {
		s.fail("liveness", "server %d lets requests gather, and sleeps for %v unless more arrive", n.id, sleeps)
	}
}

// round is one round of the server's loop.
func (s *simulation) round(n *node) {
	n.waking = false
	if n.busy {
		return
	}
	if n.pausedUntil > s.now() {
		s.wake(n)
		return
	}
	roundBytes := loop.MaxRoundBytes
	if s.plan.roundBytes > 0 && !s.healed {
		roundBytes = s.plan.roundBytes
	}
	before := s.steps
	effects := n.loop.Round(s.now(), n.loop.Take(s.now(), &n.waiting, roundBytes))
	if s.failure != nil {
		return
	}
	if s.steps > before+1 && effects.Save.Needed() {
		s.count(SaveMerged)
	}
	if s.crashesAt(n, crashAtOnce) {
		return
	}
	s.carryOut(n, effects)
	s.wake(n)
}

// watched is the core of a server. The simulator looks at each of its steps.
type watched struct {
	core.Core
	s *simulation
	n *node
}

func (w watched) Step(event raft.Event) raft.Effects {
	if w.s.failure != nil {
		return raft.Effects{} // the run is over
	}
	return w.s.step(w.n, event)
}

func (w watched) Status() raft.Status { return w.n.status }

// Configuration is empty for a core that cannot change its members.
func (w watched) Configuration() raft.Configuration {
	if c, ok := w.Core.(interface{ Configuration() raft.Configuration }); ok {
		return c.Configuration()
	}
	return raft.Configuration{}
}

// Matches is nil for a core that does not have it.
func (w watched) Matches() map[raft.ServerID]raft.Index {
	if c, ok := w.Core.(interface {
		Matches() map[raft.ServerID]raft.Index
	}); ok {
		return c.Matches()
	}
	return nil
}

// step gives the core one event and checks all invariants.
func (s *simulation) step(n *node, event raft.Event) raft.Effects {
	var from packet // of the event, if it is a message
	switch event := event.(type) {
	case raft.Message:
		from, n.packets = n.packets[0], n.packets[1:]
		n.hears(&from, s.now())
	case raft.TransferLeadership, raft.ChangeConfiguration:
		n.unanswered++
	case raft.Read:
		n.unanswered += len(event.Requests)
		if n.realDisk == nil {
			s.checker.BeforeRead(n.id, event.Requests)
		}
	}
	s.steps++
	before := n.status
	effects := n.core.Step(event)
	n.status = n.core.Status()
	n.unanswered -= len(effects.Answers)
	s.record = trace.Record{
		Number: s.nextRecord(), At: s.now(), Server: n.id,
		Before: before, After: n.status, Event: event, Effects: effects,
	}
	s.observe(n, from.id)
	// The checker ignores a server that runs with an empty disk in place of its own. The others
	// refuse its messages, so its promises do not count.
	if n.realDisk == nil && s.check(s.checker.AfterStep(n.id, n.core, effects)) {
		return effects
	}
	s.checkKept(n)
	s.countStep(n, &before)
	s.planCrash(n, &before)
	if f := n.status.Forgetful; f != raft.None { // a wrong disk is refused before the core hears of it
		s.fail("forgetful", "server %d says that server %d has lost entries", n.id, f)
	}
	return effects
}

// carryOut begins to carry out effects. If the disk must write first, saved continues when it
// is done.
func (s *simulation) carryOut(n *node, effects raft.Effects) {
	effects.BeforeWrite(host{n.loop, s, n})
	if s.crashesAt(n, crashAfterSend) {
		return
	}
	if !effects.NeedsWrite() {
		s.release(n, effects)
		return
	}
	n.busy, n.saving, n.saveBegan = true, effects, s.now()
	end := s.now() + s.saveTime(n)
	s.schedule(n, end, (*simulation).saved)
	if n.crashAt == crashDuringSave {
		n.crashAt = noCrash
		life, random := n.incarnation, n.crashRandom
		s.after(random.span(0, end-s.now()), func() {
			if n.incarnation == life {
				s.stopAndReturn(n, random)
			}
		})
	}
}

// saved is called when the disk has written and synced, or has failed.
func (s *simulation) saved(n *node) {
	if n.pausedUntil > s.now() {
		s.schedule(n, n.pausedUntil, (*simulation).saved)
		return
	}
	effects := n.saving
	n.disk.failIfPlanned()
	next, err := effects.Write(host{n.loop, s, n})
	if err != nil {
		s.diskFailed(n, err)
		return
	}
	n.busy = false
	n.saving = raft.Effects{}
	if s.failure != nil || s.crashesAt(n, crashAfterSave) {
		return
	}
	s.release(n, effects)
	if !n.up {
		return
	}
	more := n.loop.Step(s.now(), next...)
	if s.failure == nil && (len(next) == 0 || !s.crashesAt(n, crashAtOnce)) {
		s.carryOut(n, more)
		s.wake(n)
	}
}

// release carries out the effects that waited for the disk.
func (s *simulation) release(n *node, effects raft.Effects) {
	if err := effects.AfterWrite(host{n.loop, s, n}); err != nil {
		s.diskFailed(n, err)
		return
	}
	s.crashesAt(n, crashAtEnd)
}

// host connects a core with its simulated server. After a crash it does nothing.
type host struct {
	*loop.Loop
	s *simulation
	n *node
}

func (h host) Send(messages []raft.Message) {
	h.s.checkTimeoutNow(h.n, messages)
	messages = h.FillIn(messages)
	h.s.spoilParts(h.n, messages)
	h.s.sendAll(messages)
}

func (h host) Save(save raft.Save) error {
	if err := h.n.disk.save(save); err != nil {
		return err
	}
	h.s.tracer.wrote(h.n)
	if h.n.realDisk == nil {
		h.s.check(h.s.checker.AfterSave(h.n.id, save))
	}
	h.Saved(save, h.s.now()-h.n.saveBegan)
	return nil
}

func (h host) Receive(chunk raft.Chunk) (raft.Event, error) {
	event, err := h.Loop.Receive(chunk)
	h.s.received(h.n, chunk, event)
	return event, err
}

func (h host) Commit(entries []raft.CommitEntry) {
	if !h.s.crashesAt(h.n, crashBeforeApply) {
		h.s.committed(h.n, entries)
	}
}

func (h host) SetTimers(changes raft.Timers) {
	if h.n.up {
		h.s.setTimers(h.n, changes)
	}
}

func (h host) Compact(index raft.Index) error {
	if !h.n.up {
		return nil
	}
	return h.Loop.Compact(index)
}

// saveTime draws how long the disk takes to write and sync.
func (s *simulation) saveTime(n *node) time.Duration {
	if s.healed {
		return min(s.plan.saveTime, time.Millisecond)
	}
	t := n.disk.random.around(s.plan.saveTime)
	slow, more := n.disk.random.chance(s.plan.slowSave), n.disk.random.span(0, s.plan.slowSaveTime)
	if n.slowDisk > 0 || s.decide(slowSave, int(n.id), 0, slow) {
		t += more
		if more > s.plan.electionTimeout {
			s.count(SaveHung)
		}
	}
	return t
}

// diskFailed stops a server whose disk has failed. The messages that waited for the disk are
// lost.
func (s *simulation) diskFailed(n *node, err error) {
	if n.disk.files == nil {
		s.fail("storage", "server %d: %v", n.id, err)
		return
	}
	s.count(SaveFailed)
	n.busy = false
	if errors.Is(err, syscall.ENOSPC) {
		s.count(StoppedByFullDisk)
		s.note(n, "stops: its disk is full")
	} else {
		s.note(n, "stops: its disk failed")
	}
	s.stopAndReturn(n, n.random)
}

func (s *simulation) setTimers(n *node, changes raft.Timers) {
	n.loop.Timing = s.timers(n)
	random := n.clock.pcg.Uint64()
	n.loop.SetTimers(s.now(), random, changes)
	s.tracer.setElectionTimer(n, random, changes[raft.ElectionTimer])
	s.watchTimers(n)
}

// watchTimers makes sure that the loop wakes when its next timer is due. Most timers are
// restarted before they fire, so the clock has at most one event for all of them. If it comes
// too early, timerRan waits again.
func (s *simulation) watchTimers(n *node) {
	if due := max(n.loop.Due(), s.now()); due < n.timerAt {
		n.timerAt = due
		s.schedule(n, due, (*simulation).timerRan)
	}
}

const never = time.Duration(math.MaxInt64)

// timerRan is called when a timer can be due.
func (s *simulation) timerRan(n *node) {
	if n.timerAt != s.now() {
		return // an earlier event has replaced this one
	}
	n.timerAt = never
	if n.loop.Due() <= s.now() {
		s.wake(n) // if the loop is busy, it looks at the timers afterwards
		return
	}
	s.watchTimers(n)
}

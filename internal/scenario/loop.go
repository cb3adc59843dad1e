package scenario

import (
	"fmt"

	"raftkv/internal/trace"
	"raftkv/raft"
)

// handle gives a server an event. If the disk is writing, the event waits.
func (w *world) handle(s *server, event raft.Event) error {
	s.inbox = append(s.inbox, event)
	return w.runLoop(s)
}

// runLoop is the loop of a server: it steps all waiting events, then carries out their effects
// together.
func (w *world) runLoop(s *server) error {
	for !s.writing && len(s.inbox) > 0 {
		waiting := s.inbox
		s.inbox = nil
		for _, event := range waiting {
			if err := w.step(s, event); err != nil {
				return err
			}
		}
		if err := w.carryOut(s); err != nil {
			return err
		}
	}
	return nil
}

// step steps one event, records it, and checks the invariants.
func (w *world) step(s *server, event raft.Event) error {
	r := &trace.Record{Number: uint64(len(w.records) + 1), Server: s.id, Before: s.core.Status(), Event: event}
	r.After = r.Before // for the trace, if Step panics
	w.records = append(w.records, r)
	if read, ok := event.(raft.Read); ok {
		w.checker.BeforeRead(s.id, read.Requests)
	}
	r.Effects = s.core.Step(event)
	r.After = s.core.Status()
	w.tracer.stepped(r, s.core)
	if err := w.checker.AfterStep(s.id, s.core, r.Effects); err != nil {
		return err
	}
	s.effects.Merge(r.Effects)
	return nil
}

// carryOut carries out the effects of a server, until a slow disk must write.
func (w *world) carryOut(s *server) error {
	h := &host{world: w, server: s}
	s.effects.BeforeWrite(h)
	if h.err != nil {
		return h.err
	}
	if s.disk.slow && s.effects.NeedsWrite() {
		s.writing = true
		return nil
	}
	return w.afterWrite(s)
}

// afterWrite writes to the disk and carries out the rest of the effects.
func (w *world) afterWrite(s *server) error {
	h := &host{world: w, server: s}
	effects := s.effects
	s.effects = raft.Effects{}
	next, err := effects.Write(h)
	if err != nil {
		return err
	}
	if err := effects.AfterWrite(h); err != nil {
		return err
	}
	if !s.slowMachine && len(s.waiting) > 0 {
		if err := w.apply(s); err != nil {
			return err
		}
		next = append(next, raft.Applied{Index: s.machine.at.Index})
	}
	if len(next) == 0 {
		return nil
	}
	for _, event := range next {
		if err := w.step(s, event); err != nil {
			return err
		}
	}
	return w.carryOut(s)
}

// host connects a core with its server.
type host struct {
	*world
	*server
	err error // the first error of Answer
}

func (h *host) Status() raft.Status { return h.core.Status() }

func (h *host) Answer(_ []raft.Submitted, answers []raft.Answer) {
	for _, a := range answers {
		if err := h.answered(h.server, a); err != nil && h.err == nil {
			h.err = err
		}
	}
	h.serveReads(h.server)
}

func (h *host) Send(messages []raft.Message) {
	for _, m := range messages {
		if h.disk.fillIn(&m) {
			h.send(m)
		}
	}
}

func (h *host) Save(save raft.Save) error {
	h.disk.save(save)
	h.tracer.wrote(h.id)
	return h.checker.AfterSave(h.id, save)
}

func (h *host) Receive(c raft.Chunk) (raft.Event, error) {
	event, err := h.disk.receive(c)
	if stored, ok := event.(raft.SnapshotStored); ok {
		err = h.checker.SnapshotStored(h.id, stored.Snapshot)
	}
	return event, err
}

func (h *host) Commit(entries []raft.CommitEntry) { h.waiting = append(h.waiting, entries...) }

func (h *host) SetTimers(changes raft.Timers) {
	for kind, change := range changes {
		if change.Action != raft.LeaveTimer {
			h.timers[kind] = change
		}
	}
}

func (h *host) Compact(index raft.Index) error {
	h.disk.compact(index)
	return nil
}

// timesOut lets the election timer fire. The shorter leader-contact timer fires before, if it
// runs.
func (w *world) timesOut(id raft.ServerID) error {
	s, err := w.running(id)
	if err != nil {
		return err
	}
	if s.timers[raft.LeaderContactTimer].Action == raft.RestartTimer {
		if err := w.fire(id, raft.LeaderContactTimer); err != nil {
			return err
		}
	}
	return w.fire(id, raft.ElectionTimer)
}

func (w *world) fire(id raft.ServerID, kind raft.TimerKind) error {
	s, err := w.running(id)
	if err != nil {
		return err
	}
	if s.timers[kind].Action != raft.RestartTimer {
		names := [...]string{raft.ElectionTimer: "election", raft.HeartbeatTimer: "heartbeat", raft.LeaderContactTimer: "leader-contact", raft.QuorumCheckTimer: "quorum-check", raft.TransferTimer: "transfer"}
		return fmt.Errorf("the %s timer of server %d is not running", names[kind], id)
	}
	number := s.timers[kind].Number
	s.timers[kind] = raft.TimerChange{Action: raft.StopTimer}
	return w.handle(s, raft.Timeout(kind, number))
}

// submit gives commands to a server, which must accept them.
func (w *world) submit(id raft.ServerID, commands [][]byte) error {
	refusal, err := w.trySubmit(id, commands)
	if err == nil && refusal != nil {
		err = fmt.Errorf("server %d refuses: %w", id, refusal)
	}
	return err
}

// trySubmit returns the server's refusal. It returns nil if the server has accepted the
// commands, or will answer when its disk is done.
func (w *world) trySubmit(id raft.ServerID, commands [][]byte) (refusal, err error) {
	s, err := w.running(id)
	if err != nil {
		return nil, err
	}
	before := len(w.records)
	if err := w.handle(s, raft.Submit{Commands: commands}); err != nil {
		return nil, err
	}
	for _, r := range w.records[before:] {
		for _, answer := range r.Effects.Submitted {
			refusal = answer.Err
		}
	}
	return refusal, nil
}

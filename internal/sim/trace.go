package sim

import (
	"fmt"

	"raftkv/internal/trace"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/loop"
	"raftkv/rafttest/lincheck"
)

// tracer writes the run as lines of a trace file. Without Config.Trace it is nil, and its
// methods do nothing.
type tracer struct {
	s    *simulation
	take func(trace.Line)

	logs    map[raft.ServerID][]raft.LogEntry // as the trace shows them
	calls   map[operationID]attempt           // the latest attempt for each operation
	count   int
	faults  int
	lasting []func() // ends the faults that last until the end of all faults
}

func newTracer(s *simulation) *tracer {
	if s.config.Trace == nil {
		return nil
	}
	return &tracer{
		s: s, take: s.config.Trace,
		logs: map[raft.ServerID][]raft.LogEntry{}, calls: map[operationID]attempt{},
	}
}

func (w *tracer) begins() {
	if w == nil {
		return
	}
	run := trace.Run{
		Format: trace.FormatVersion,
		Title:  fmt.Sprintf("seed %d, profile %s", w.s.seed, w.s.profile.Name),
		Plan:   w.s.plan.String(),
	}
	if only := w.s.config.Only; only != nil {
		faults, calls := Count(only.List)
		run.Title += fmt.Sprintf(", with %d faults and %d calls", faults, calls)
	} else {
		run.Repeat = w.s.report().RepeatLine()
	}
	for i := range w.s.nodes {
		run.Servers = append(run.Servers, id(i))
	}
	w.take(run)
}

// stepped writes the latest record, and what it has changed in the server's log.
func (w *tracer) stepped(n *node, message uint64) {
	if w == nil {
		return
	}
	line := trace.NewStep(&w.s.record, message, describeCommand)
	if line.Down = !n.up; n.up {
		line.Progress = trace.ProgressOf(n.core)
		line.Configuration = trace.ConfigurationOf(n.core)
	}
	w.take(line)
	if n.up {
		w.compareLog(n)
	}
}

// compareLog writes what has changed in a log. It reads the core's log and not the effects,
// which a broken core can get wrong.
func (w *tracer) compareLog(n *node) {
	known := w.logs[n.id]
	now := n.core.Status()
	last, first := int(now.LastIndex), max(1, int(now.FirstIndex))
	from := min(len(known), last)
	if reset := w.s.record.Effects.Save.Reset; reset.Index != 0 {
		from = 0
	} else if saved := int(w.s.record.Effects.Save.FirstIndex); saved != 0 {
		from = min(from, saved-1)
	} else if w.s.record.Event == nil {
		from = 0 // the server has just started
	} else if len(known) == last && (last == 0 || known[last-1].Term == n.status.LastTerm) {
		return
	}
	same := func(i int) bool {
		if i+1 < first { // a snapshot stands for it
			return w.s.record.Effects.Save.Reset.Index == 0
		}
		e, ok := n.core.Entry(raft.Index(i + 1))
		return ok && e.Term == known[i].Term && string(e.Command) == string(known[i].Command)
	}
	for from < min(len(known), last) && same(from) {
		from++
	}
	for from > 0 && !same(from-1) {
		from--
	}
	if from == len(known) && from == last {
		return
	}
	line := trace.Log{Server: n.id, From: raft.Index(from + 1), Entries: []trace.Entry{}}
	known = known[:from]
	for i := from; i < last; i++ {
		e, ok := n.core.Entry(raft.Index(i + 1))
		if !ok && i+1 >= first {
			break // the core does not show it
		}
		known = append(known, e)
		text := ""
		switch {
		case !ok:
			text = "in the snapshot"
		case e.Kind == raft.EntryConfiguration:
			text = describeConfiguration(e.Command)
		case e.Kind != raft.EntryEmpty:
			text = describeCommand(e.Command)
		}
		line.Entries = append(line.Entries, trace.Entry{Term: e.Term, Text: text})
	}
	w.logs[n.id] = known
	w.take(line)
}

func (w *tracer) wrote(n *node) {
	if w != nil {
		w.take(trace.Write{At: w.s.now(), Server: n.id})
	}
}

// setElectionTimer writes a change of a server's election timer. random is what the server's loop was given.
func (w *tracer) setElectionTimer(n *node, random uint64, change raft.TimerChange) {
	if w == nil || change.Action == raft.LeaveTimer {
		return
	}
	line := trace.Timer{At: w.s.now(), Server: n.id}
	if change.Action == raft.RestartTimer {
		// A loop reports only its earliest deadline, so ask one that has no other timer.
		alone := loop.Loop{Timing: n.loop.Timing}
		alone.SetTimers(line.At, random, raft.Timers{raft.ElectionTimer: change})
		line.Due = alone.Due()
	}
	w.take(line)
}

func (w *tracer) sent(id uint64, m raft.Message, f *delivery) {
	if w == nil {
		return
	}
	line := trace.NewSend(m)
	line.At, line.Message, line.Lost, line.Copies, line.Late = w.s.now(), id, f.lost, f.copies, f.late
	w.take(line)
}

func (w *tracer) arrived(id uint64, n *node, heard bool) {
	if w != nil {
		w.take(trace.Arrive{At: w.s.now(), Message: id, Server: n.id, Down: !heard})
	}
}

func (w *tracer) called(call *clientCall) {
	if w == nil {
		return
	}
	w.count++
	call.number = w.count
	w.take(trace.Call{At: w.s.now(), Client: call.client.index, Call: call.number, Text: call.describe()})
}

func (w *tracer) tried(r *request, server *node) {
	if w == nil || r.attempts[0].call.op.Call == 0 { // it opens or closes a session
		return
	}
	for _, p := range r.attempts {
		w.calls[p.call.operationIDs[len(p.call.operationIDs)-1]] = p
		w.take(trace.Attempt{At: w.s.now(), Client: r.client.index, Call: p.call.number, Server: server.id})
	}
}

// tookEffect is called for each operation when the first server applies it. A read can have
// several attempts, and only the last one counts.
func (w *tracer) tookEffect(n *node, index raft.Index, a *store.Applied, at operationID) {
	if w == nil || a.Event != store.EventCommitted {
		return
	}
	p, known := w.calls[at]
	if !known || p.call.op.Kind == lincheck.Get && p.number != p.call.attempt {
		return
	}
	w.take(trace.Effect{At: w.s.now(), Client: p.call.client.index, Call: p.call.number, Server: n.id, Index: index})
}

// hasRead is called when a server reads its state for a client.
func (w *tracer) hasRead(n *node, r *request) {
	if w != nil {
		w.take(trace.Effect{
			At: w.s.now(), Client: r.client.index, Call: r.attempts[0].call.number,
			Server: n.id, Index: n.store().AppliedIndex(),
		})
	}
}

func (w *tracer) answered(call *clientCall) {
	if w != nil {
		w.take(trace.Answer{
			At: w.s.now(), Client: call.client.index, Call: call.number,
			Outcome: call.op.Outcome.String(), Text: call.describeEnd(),
		})
	}
}

// fault writes that a fault begins. The caller must call over when it ends.
func (w *tracer) fault(text string, servers []raft.ServerID, links [][2]raft.ServerID) (over func()) {
	if w == nil {
		return func() {}
	}
	w.faults++
	number, open := w.faults, true
	w.take(trace.Fault{At: w.s.now(), Fault: number, Text: text, Servers: servers, Links: links})
	return func() {
		if open {
			open = false
			w.take(trace.FaultEnd{At: w.s.now(), Fault: number})
		}
	}
}

// lastingFault is like fault. If over was not called before, healed calls it.
func (w *tracer) lastingFault(text string, servers []raft.ServerID, links [][2]raft.ServerID) (over func()) {
	over = w.fault(text, servers, links)
	if w != nil {
		w.lasting = append(w.lasting, over)
	}
	return over
}

func (w *tracer) healed() {
	if w == nil {
		return
	}
	for _, over := range w.lasting {
		over()
	}
}

func (w *tracer) ends(r *Report) {
	if w == nil {
		return
	}
	line := trace.Verdict{At: r.Duration, Hash: fmt.Sprintf("%016x", r.Hash), Steps: r.Steps, Operations: r.Operations}
	if r.Failure != nil {
		line.Failure, line.Text = r.Failure.Kind, r.Failure.Text
	}
	w.take(line)
}

package scenario

import (
	"strings"
	"time"

	"raftkv/internal/core"
	"raftkv/internal/trace"
	"raftkv/raft"
)

// A story has no clock. In its trace, each statement and each message takes one tick.
const tick = 10 * time.Millisecond

// Trace plays the story on package raft, and calls take with each line of its trace.
func (s *Story) Trace(take func(trace.Line)) {
	t := &tracer{take: take, waiting: map[raft.ServerID][]uint64{}}
	w := newWorld(core.Raft, s.settings, false)
	w.tracer = t
	take(trace.Run{Format: trace.FormatVersion, Title: s.Title})
	for _, st := range s.statements {
		isQuestion, servers := strings.HasPrefix(st.text, "?"), len(w.servers)
		if !isQuestion {
			if !strings.HasPrefix(st.text, "deliver") {
				t.now += tick
			}
			t.statement(st)
		}
		if err := w.perform(st); err != nil {
			take(trace.Verdict{At: t.now, Failure: st.text, Text: err.Error()})
			return
		}
		if isQuestion { // the trace has only what is true
			t.statement(st)
		}
		for _, added := range w.servers[servers:] {
			w.note(added, "starts")
		}
	}
	take(trace.Verdict{At: t.now + tick})
}

// tracer writes the trace. If it is nil, its methods do nothing.
type tracer struct {
	take     func(trace.Line)
	now      time.Duration
	messages uint64
	waiting  map[raft.ServerID][]uint64 // the messages in each server's inbox
}

func (t *tracer) statement(st statement) {
	t.take(trace.Statement{
		At: t.now, Line: st.line, Text: st.text, Above: st.above, Beside: st.beside,
		Cuts: pairs(st.cuts), Heals: pairs(st.heals),
	})
}

func pairs(links []link) (all [][2]int) {
	for _, l := range links {
		all = append(all, [2]int{int(l.from), int(l.to)})
	}
	return all
}

func (t *tracer) wrote(id raft.ServerID) {
	if t != nil {
		t.take(trace.Write{At: t.now, Server: id})
	}
}

// sent returns the number of the message.
func (t *tracer) sent(m raft.Message) uint64 {
	if t == nil {
		return 0
	}
	t.messages++
	line := trace.NewSend(m)
	line.At, line.Message = t.now, t.messages
	t.take(line)
	return t.messages
}

func (t *tracer) ended(f *messageInFlight, arrived bool) {
	if t == nil {
		return
	}
	to := f.message.To
	if arrived {
		t.now += tick
		t.waiting[to] = append(t.waiting[to], f.number)
	}
	t.take(trace.Arrive{At: t.now, Message: f.number, Server: to, Down: !arrived})
}

func (t *tracer) stepped(r *trace.Record, c core.Core) {
	if t == nil {
		return
	}
	step := trace.NewStep(r, 0, trace.Command)
	step.At, step.Down, step.Progress = t.now, r.Note == "crash", trace.ProgressOf(c)
	step.Configuration = trace.ConfigurationOf(c)
	if _, ok := r.Event.(raft.Message); ok {
		step.Message, t.waiting[r.Server] = t.waiting[r.Server][0], t.waiting[r.Server][1:]
	} else if step.Down {
		delete(t.waiting, r.Server)
	}
	t.take(step)
	log := trace.Log{Server: r.Server, From: 1, Entries: make([]trace.Entry, r.After.LastIndex)}
	for i := range log.Entries {
		if e, ok := c.Entry(raft.Index(i + 1)); ok {
			log.Entries[i].Term = e.Term
			if e.Kind != raft.EntryEmpty {
				log.Entries[i].Text = trace.Content(e)
			}
		}
	}
	t.take(log)
}

package anyraft

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/internal/anyraft/drive"
	"raftkv/internal/trace"
	"raftkv/raft"
)

// WriteTrace writes the run to a file that raftlab explore shows. The argument repeat is the command
// line that repeats the run.
func (o Outcome) WriteTrace(name, repeat string) error {
	var text bytes.Buffer
	for _, line := range o.traceLines(repeat) {
		data, err := trace.Marshal(line)
		if err != nil {
			return err
		}
		text.Write(append(data, '\n'))
	}
	return os.WriteFile(name, text.Bytes(), 0o600)
}

// traceID returns the id of a server in a trace, where servers count from 1.
func traceID(server int) raft.ServerID { return raft.ServerID(unsigned(server + 1)) }

func unsigned(n int) uint64 { return uint64(max(n, 0)) }

// longestDelivery is the maximum latency of a message between a clerk (a client) and a server, unless
// the test scenario holds the message back.
const longestDelivery = 10 * time.Millisecond

// traceWriter turns the events of a journal into the lines of a trace.
type traceWriter struct {
	run   trace.Run
	lines []trace.Line
	end   time.Duration

	lost, arrived map[int]bool // by the number of the message
	servers       map[int]*tracedServer
	stepping      *tracedServer // the server of the current step, which is added to w.lines only when no more events can extend it
	step          drive.Event
	changes       string
	cut           [][2]int
	notes         []int // the indexes in w.lines of the notes that get their cut connections from the next drive.Cut event

	clerks []string    // the letters of the clerks; a trace numbers the clerks from 1
	calls  map[int]int // how many calls each clerk has begun
}

// tracedServer is what the events so far say about a server.
type tracedServer struct {
	state   drive.State
	log     *drive.LogChange // the latest change of the log below a service; nil without a service
	pending *trace.Log       // the change of the log in the current step
}

func (o Outcome) traceLines(repeat string) []trace.Line {
	w := traceWriter{
		run:   trace.Run{Format: trace.FormatVersion, Title: fmt.Sprintf("%s, seed %d", o.Story.Name, o.Seed), Repeat: repeat, FromZero: true},
		lines: []trace.Line{nil}, end: o.Moment(),
		lost: map[int]bool{}, arrived: map[int]bool{}, servers: map[int]*tracedServer{}, calls: map[int]int{},
	}
	onlyApplied := false
	for _, e := range o.Events {
		w.lost[e.Message] = w.lost[e.Message] || e.Kind == drive.Lost
		w.arrived[e.Message] = w.arrived[e.Message] || e.Kind == drive.Step || e.Kind == drive.Received
		onlyApplied = onlyApplied || e.Kind == drive.Logged && e.Log.OnlyApplied
	}
	if onlyApplied {
		w.run.Title += " (the logs show only the applied entries)"
	}
	var afterStep []drive.Event // the journal has a step's messages before its state changes, but the trace needs them afterwards
	var now time.Duration
	flush := func() {
		w.endStep()
		for _, e := range afterStep {
			w.addOther(e)
		}
		afterStep = nil
	}
	for _, e := range o.drawnEvents() {
		isChange := e.Kind == drive.Changed || e.Kind == drive.Logged
		ofOtherStep := isChange && w.stepping != nil && (e.Server != w.step.Server || e.Timer != w.step.Timer)
		if e.Kind == drive.Step || e.At != now || ofOtherStep {
			flush()
		}
		now = e.At
		if e.Kind == drive.Step || isChange {
			w.addToStep(e)
		} else if afterStep = append(afterStep, e); e.Kind == drive.Note {
			flush()
		}
	}
	flush()
	w.lines[0] = w.run
	return append(w.lines, trace.Verdict{At: w.end, Failure: o.Rule, Text: o.Text})
}

// drawnEvents returns the events that the trace shows. If a call's result reveals the failure, the
// trace ends with that result. This cuts off the next call, which can begin at the same virtual time.
func (o Outcome) drawnEvents() []drive.Event {
	if witness := o.Request.Witness; witness != nil && witness.Returned != 0 {
		for i, e := range slices.Backward(o.Events) {
			if e.Kind == drive.Returned && e.At == o.Moment() {
				return o.Events[:i+1]
			}
		}
	}
	return o.Events
}

// addToStep processes an event that begins a step, or that says what a step has changed.
func (w *traceWriter) addToStep(e drive.Event) {
	s := w.servers[e.Server]
	if s == nil {
		s = &tracedServer{state: drive.State{Vote: -1}}
		w.servers[e.Server], w.run.Servers = s, append(w.run.Servers, traceID(e.Server))
	}
	if w.stepping != nil && e.Kind == drive.Changed && w.changes != "" || s.pending != nil && e.Kind == drive.Logged {
		w.endStep() // timers have changed the server twice at the same virtual time
	}
	if w.stepping == nil {
		w.stepping, w.step, w.changes = s, e, ""
	}
	switch e.Kind {
	case drive.Changed:
		if !slices.Equal(s.state.Log, e.State.Log) {
			s.pending = raftLog(e)
		}
		s.state, w.changes = *e.State, e.Text
	case drive.Logged:
		s.log, s.pending = e.Log, serviceLog(e)
	default:
	}
}

// endStep adds the lines of the current step, if there is one.
func (w *traceWriter) endStep() {
	s, e := w.stepping, w.step
	if s == nil {
		return
	}
	w.stepping = nil
	step := trace.Step{
		At: e.At, Number: unsigned(len(w.lines)), Server: traceID(e.Server), Outside: s.state.Down, Down: s.state.Down,
		Message: unsigned(e.Message), What: e.Text, State: "follower", Term: raft.Term(unsigned(s.state.Term)),
	}
	if e.Kind == drive.Step {
		step.Changes = w.changes
	} else if e.Text == "" {
		step.What = "its log changes"
	}
	// Without a service, the trace has only the entries that are in the log field, so it counts from the first of them.
	last, applied := len(s.state.Log), s.state.Applied-s.state.Snapshot
	if s.log != nil {
		last, applied = s.log.From-1+len(s.log.Entries), s.log.Applied
		if s.log.Snapshot > 0 {
			step.Snapshot, step.First = raft.Index(unsigned(s.log.Snapshot)), raft.Index(unsigned(s.log.Snapshot+1))
		}
	}
	step.Last, step.Saved, step.Commit = raft.Index(unsigned(last)), raft.Index(unsigned(last)), raft.Index(unsigned(min(last, applied)))
	if s.state.Term > 0 {
		step.VotedFor = traceID(s.state.Vote)
	}
	if s.state.Leads {
		step.State = "leader"
	} else if step.VotedFor == step.Server {
		step.State = "candidate"
	}
	if e.Message != 0 {
		w.lines = append(w.lines, trace.Arrive{At: e.At, Message: step.Message, Server: step.Server})
	}
	w.lines = append(w.lines, step)
	if s.pending != nil {
		w.lines, s.pending = append(w.lines, *s.pending), nil
	}
}

// addOther adds the trace line for an event about the network or a clerk.
func (w *traceWriter) addOther(e drive.Event) {
	var line trace.Line
	switch e.Kind {
	case drive.Sent:
		line = w.send(e, trace.Send{From: traceID(e.Server), To: traceID(e.To)}, w.lost[e.Message])
	case drive.Asked:
		line = w.send(e, trace.Send{Client: w.client(e), To: traceID(e.Server)}, w.neverArrives(e))
	case drive.Answered:
		line = w.send(e, trace.Send{Client: w.client(e), From: traceID(e.Server)}, w.neverArrives(e))
	case drive.Received:
		line = trace.Arrive{At: e.At, Message: unsigned(e.Message)}
	case drive.Called:
		w.calls[w.client(e)]++
		line = trace.Call{At: e.At, Client: w.client(e), Call: w.calls[w.client(e)], Name: e.Clerk, Text: e.Text}
	case drive.Returned:
		line = trace.Answer{At: e.At, Client: w.client(e), Call: w.calls[w.client(e)], Outcome: e.Text}
	case drive.Note:
		if strings.HasPrefix(e.Text, drive.ClerkNote) { // the events Called and Returned say the same
			return
		}
		w.notes = append(w.notes, len(w.lines))
		line = trace.Network{At: e.At, Text: e.Text, Cut: w.cut}
	case drive.Cut:
		w.cut = nil
		for _, pair := range e.Cut {
			w.cut = append(w.cut, [2]int{pair[0] + 1, pair[1] + 1})
		}
		for _, i := range w.notes {
			if note, ok := w.lines[i].(trace.Network); ok {
				note.Cut = w.cut
				w.lines[i] = note
			}
		}
		w.notes = nil
		return
	default:
		return
	}
	w.lines = append(w.lines, line)
}

// client returns the number of the event's clerk in the trace.
func (w *traceWriter) client(e drive.Event) int {
	if !slices.Contains(w.clerks, e.Clerk) {
		w.clerks = append(w.clerks, e.Clerk)
	}
	return slices.Index(w.clerks, e.Clerk) + 1
}

// neverArrives reports whether a message from or to a clerk is lost. The journal has no event for
// that. A message that was sent just before the end of the run can still be in flight.
func (w *traceWriter) neverArrives(e drive.Event) bool {
	return !w.arrived[e.Message] && e.At+longestDelivery < w.end
}

// send fills in the other fields of a message whose sender and receiver are set.
func (w *traceWriter) send(e drive.Event, send trace.Send, lost bool) trace.Send {
	name, _, _ := strings.Cut(e.Text, "{")
	send.At, send.Message, send.Type, send.Text, send.Copies = e.At, unsigned(e.Message), strings.Replace(name, " reply", "Reply", 1), e.Text, 1
	if lost {
		send.Lost, send.Copies = "the network drops it", 0
	}
	return send
}

// raftLog returns the whole log of a Raft without a service, whose commands are numbers.
func raftLog(e drive.Event) *trace.Log {
	log := &trace.Log{Server: traceID(e.Server), From: 1}
	for _, entry := range e.State.Log {
		text := ""
		if entry.Command != 0 {
			text = strconv.Itoa(entry.Command)
		}
		log.Entries = append(log.Entries, trace.Entry{Term: raft.Term(unsigned(entry.Term)), Text: text})
	}
	return log
}

// serviceLog returns the changed part of the log below a service.
func serviceLog(e drive.Event) *trace.Log {
	log := &trace.Log{Server: traceID(e.Server), From: raft.Index(unsigned(e.Log.From))}
	for _, entry := range e.Log.Entries {
		drawn := trace.Entry{Term: raft.Term(unsigned(entry.Term)), Text: entry.Text, By: entry.By}
		if entry.Term == 0 && entry.By == "" { // otherwise the page would write "term 0" above the entry
			drawn.By = "entry"
		}
		log.Entries = append(log.Entries, drawn)
	}
	return log
}

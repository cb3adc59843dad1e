package judge

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"raftkv/internal/labs/kvwire"
	"raftkv/internal/trace"
	"raftkv/internal/trace/scene"
	"raftkv/part5-dedup/kvservice"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// script records the trace of a single server, for which the check plays the other servers and the
// clients. Package viewer draws the trace as a sequence diagram, which the comments here call the picture.
// A nil script means that the run is not recorded; the methods receive, stepped and catchUp then do
// nothing.
type script struct {
	*recording
	state   func() scene.State
	idle    bool // the server has started, and its latest step is recorded
	waiting []waitingCall
	sent    []sentRequest

	sentInSteps int // see requestsSent
}

// waitingCall is a call that the server has not answered.
type waitingCall struct {
	client, number int
	answer         func() (string, bool)
}

// newScript begins the recording of server 1 of n. If the run is not recorded, it returns nil.
func (t *T) newScript(n int, state func() scene.State) *script {
	if !t.recorded {
		return nil
	}
	s := &script{recording: t.newRecording(n), state: state}
	s.script, t.scene = s, s.recording
	return s
}

// eventTime is the time between two events in the picture. It is made up, because a check of a single
// server has no clock.
const eventTime = 2 * time.Millisecond

// deliver records that the messages are sent together and then arrive one by one. It returns the number
// of the last message.
func (s *script) deliver(messages ...trace.Send) (last uint64) {
	numbers := rafttest.Map(messages, s.Send)
	for i, m := range messages {
		s.Servers = max(s.Servers, int(max(m.From, m.To)))
		s.Now += eventTime
		last, m.Message = numbers[i], numbers[i]
		if m.From == 1 {
			s.sent = append(s.sent, sentRequest{Send: m})
		}
		s.Add(trace.Arrive{At: s.Now, Message: last, Server: m.To})
	}
	return last
}

// receive records a message that the next step handles.
func (s *script) receive(p program.Packet) {
	if s == nil {
		return
	}
	s.catchUp()
	if args, ok := p.Body.(raft.AppendEntriesArgs); ok {
		for i, e := range args.Entries {
			if c := e.Configuration; e.Kind == raft.EntryConfiguration {
				s.NoteConfiguration(int(e.Term), rafttest.Configuration{Index: int(args.PrevLogIndex) + i + 1, Voters: numbers(c.Voters), OldVoters: numbers(c.OldVoters)})
			}
		}
	}
	m := s.between(p.From, 1, p).Line()
	m.After = s.requestOf(m)
	m.Text = strings.Join(slices.DeleteFunc(strings.Split(m.Text, " "), func(word string) bool {
		name, _, _ := strings.Cut(word, "=")
		return !s.t.hasField(m.Type, name)
	}), " ")
	s.Now += eventTime
	s.Arrived = s.deliver(m)
}

// ask records a client's request that the next step handles. The function answer returns the server's
// answer, or false if the server has not answered yet.
func (s *script) ask(client int, text string, answer func() (string, bool)) {
	s.catchUp()
	s.Now += eventTime
	s.waiting = append(s.waiting, waitingCall{client, s.Call(client, text), answer})
	s.Arrived = s.deliver(trace.Send{Client: client, To: 1, Text: text})
}

// stepped records a step, and the messages that the server has sent in it.
func (s *script) stepped(what string, d did) {
	if s == nil {
		return
	}
	if s.Arrived == 0 {
		s.Now += eventTime
	}
	now := s.state()
	s.idle, s.t.scene = true, s.recording
	now.Inside.Prints = s.t.prints()
	s.Step(1, trace.Step{What: what, Drawn: s.Arrived == 0, Todo: timersOf(d.Effects)}, now)
	sent := rafttest.Map(d.SendAfter, func(m rafttest.Message) trace.Send { return s.between(1, m.To, m.Body).Line() })
	for i := range sent {
		sent[i].Early = d.Save != nil && i < len(d.early)
	}
	s.deliver(sent...)
	s.sentInSteps = len(s.sent)
}

// catchUp records what has happened since the latest step: the service has applied entries, or has
// answered calls.
func (s *script) catchUp() {
	if s == nil || s.Arrived != 0 || !s.idle {
		return
	}
	now := s.state()
	if now.Inside.Prints = s.t.prints(); len(now.Inside.Prints) > 0 || s.Differ(1, now.Inside.Groups) {
		s.Step(1, trace.Step{What: "its service has run"}, now)
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(c waitingCall) bool {
		answer, ok := c.answer()
		if ok {
			s.deliver(trace.Send{From: 1, Client: c.client, Text: answer})
			s.Add(trace.Answer{At: s.Now, Client: c.client, Call: c.number, Outcome: answer})
		}
		return ok
	})
}

// remark takes a line that the check has logged about its single server, and adds it to the trace as a
// note. It skips the line that describes the current step, because the trace already has the step.
func (s *recording) remark(line string) {
	if text, ok := strings.CutPrefix(line, "server 1: "); ok && s.script != nil && line != s.t.step {
		s.script.catchUp()
		s.Add(trace.Note{At: s.Now, Server: 1, Text: text})
	}
}

// maxCovered limits the placeholder entries that stand for a snapshot in the picture's log. Without a
// limit, a student's wrong snapshot index could exhaust the memory.
const maxCovered = 10_000

// state returns what the picture shows of a single server.
func (s *server) state() scene.State {
	inside := &trace.Inside{Groups: s.t.inside(s.node, s.disk.Saved)}
	if s.node == nil { // the server failed while it was starting
		return scene.State{Inside: inside}
	}
	covered := min(max(s.covered(), 0), maxCovered)
	now := scene.State{Status: s.node.Status(), Log: append(make([]rafttest.Entry, covered), s.node.Log()...), Snapshot: covered, Data: s.node.Data(), Inside: inside}
	if s.t.hasMembers {
		now.Configuration = s.node.Configuration()
	}
	return now
}

// recordCall records a request that the next step gives to the service. That step sets *answer.
func (s *scriptedServer) recordCall(r rafttest.Request, answer *func() (rafttest.Answer, bool)) {
	if s.script == nil {
		return
	}
	s.script.ask(max(r.ClientID, 1), r.String(), func() (string, bool) {
		if *answer == nil {
			return "", false
		}
		a, ok := (*answer)()
		return a.String(), ok
	})
}

// recordRead records a read that the next step begins.
func (s *scriptedServer) recordRead(read int) {
	if s.script == nil {
		return
	}
	s.script.ask(1, fmt.Sprint("read ", read), func() (string, bool) {
		answer, ok := s.reads[read]
		if answer.Refused {
			return "refused", ok
		}
		return fmt.Sprint("read index ", answer.Index), ok
	})
}

// serviceScript records a single service. The service runs without Raft and has no log, so the picture
// shows the entries that the check has appended and committed in Raft's place.
type serviceScript struct {
	*script
	shown   scene.State
	answers map[int]string // by kvwire.Request.Call
}

// newServiceScript returns nil if the run is not recorded.
func (t *T) newServiceScript() *serviceScript {
	if !t.recorded {
		return nil
	}
	s := &serviceScript{shown: scene.State{Status: rafttest.Status{State: "service"}, Inside: &trace.Inside{}}, answers: map[int]string{}}
	s.script = t.newScript(1, func() scene.State { return s.shown })
	s.Step(1, trace.Step{What: "it starts"}, s.shown)
	return s
}

// exchange records a request to the service's process, and the response. If the process has failed,
// the response is empty.
func (s *serviceScript) exchange(q kvwire.Request, w *kvwire.Response) {
	if s == nil {
		return
	}
	what := strings.TrimPrefix(s.t.step, "server 1: ")
	var cmd kvservice.Command
	s.idle = false // so that ask leaves the prints to the step
	if json.Unmarshal(q.Command, &cmd) == nil {
		r := rafttest.Request{Op: string(cmd.Kind), Key: cmd.Key, Compare: cmd.CompareValue, Value: cmd.Value}
		text := r.String()
		if cmd.RequestID != 0 {
			text += fmt.Sprintf(" (client %d, request %d)", cmd.ClientID, cmd.RequestID)
		}
		s.ask(int(max(cmd.ClientID, 1)), text, func() (string, bool) { return s.answers[q.Call], s.answers[q.Call] != "" })
	}
	if w.Submitted != nil && q.Place.Index != 0 {
		s.put(rafttest.At(q.Place.Index, q.Place.Term, w.Submitted), q.Early)
	}
	if e := q.Commit; e != nil {
		s.put(rafttest.At(e.Index, e.Term, e.Command), true)
		what = fmt.Sprintf("entry %d of term %d is committed", e.Index, e.Term)
		if e.Kind == kvwire.EntrySnapshot {
			what = fmt.Sprint("it gets a snapshot up to entry ", e.Index)
		}
	}
	if w.Fields != nil {
		s.shown.Inside.Groups = groupsOf(w.Fields)
	}
	if w.Data != nil {
		s.shown.Data = maps.Clone(w.Data)
	}
	for _, a := range w.Answers {
		var result kvservice.Result
		if json.Unmarshal(a.Result, &result) != nil {
			continue // remote.do fails the check for a result that cannot be decoded
		}
		s.answers[a.Call] = rafttest.Answer{Result: rafttest.Result(a.Status), Value: result.ResultValue, Found: result.ResultFound}.String()
	}
	s.stepped(what, did{})
	s.catchUp()
}

// put puts an entry into the log that the picture shows.
func (s *serviceScript) put(e rafttest.Entry, committed bool) {
	for len(s.shown.Log) < e.Index {
		s.shown.Log = append(s.shown.Log, rafttest.Entry{Command: []byte("…")}) // a placeholder for an index that the check skips
	}
	s.shown.Log[e.Index-1] = e
	if committed {
		s.shown.CommitIndex = e.Index
	}
}

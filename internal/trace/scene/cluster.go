package scene

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/internal/trace"
	"raftkv/raft"
)

// Event is a rafttest.Event with all that the picture needs of the cluster at that moment.
type Event struct {
	Kind           string
	At             time.Duration
	Server, Client int
	Text           string
	Message        Message
	State          State    // after a step or a crash
	Cut            [][2]int // after a change of the network
}

// Message is a message between two servers, a client's request, or an answer, as in rafttest.Waiting.
type Message struct {
	Kind             string
	Number, From, To int
	Type, Text       string
	Fields           json.RawMessage // nil unless it is a message of the course
	Omitted          int             // how many entries of a lost AppendEntries request Fields leaves out
}

// Take records one event of a cluster.
func (s *Scene) Take(e Event) {
	s.Now = e.At
	switch e.Kind {
	case "step":
		routine := s.Arrived != 0 || e.Text == "starts" || e.Text == "ticks" || strings.Contains(e.Text, " timer ")
		what := strings.TrimSpace(e.Text + " " + s.texts[s.Arrived])
		s.Step(e.Server, trace.Step{What: what, Drawn: !routine}, e.State)
	case "crash":
		s.Step(e.Server, trace.Step{What: e.Text, Outside: true, Down: true, Drawn: e.Text != "crashes"}, e.State)
	case "send":
		s.sent(e.Message, e.Text)
	case "arrive":
		arrive := trace.Arrive{At: s.Now, Message: s.numbers[e.Message.Number], Lost: e.Text}
		if e.Message.Kind != "answer" {
			arrive.Server = toID(e.Message.To)
			if e.Text == "" {
				s.Arrived = arrive.Message
			}
		}
		s.Add(arrive)
	case "call":
		s.open[e.Client] = s.Call(e.Client, e.Text)
	case "timeout":
		s.Add(trace.Note{At: s.Now, Client: e.Client, Text: fmt.Sprint("no answer from server ", e.Server)})
	case "return":
		if call, ok := s.open[e.Client]; ok { // a recording can begin in the middle of a call
			s.Add(trace.Answer{At: s.Now, Client: e.Client, Call: call, Outcome: e.Text})
		}
	case "network":
		s.Add(trace.Network{At: s.Now, Text: e.Text, Cut: e.Cut})
	}
}

// sent records a message of any kind. If the network drops the message immediately, lost says why;
// otherwise lost is "".
func (s *Scene) sent(w Message, lost string) {
	_, said, _ := strings.Cut(w.Text, ": ")
	var m trace.Send
	switch w.Kind {
	case "request":
		s.Add(trace.Attempt{At: s.Now, Client: w.From, Call: s.open[w.From], Server: toID(w.To)})
		m = trace.Send{Client: w.From, To: toID(w.To), Text: said}
	case "answer":
		m = trace.Send{From: toID(w.From), Client: w.To, Text: said}
	default:
		m = w.Line()
		if args, ok := m.Body.(raft.AppendEntriesArgs); ok && w.Omitted > 0 {
			args.Entries = s.omittedEntries(w.From, args.PrevLogIndex, w.Omitted)
			m.Body = args
		}
	}
	m.Lost = lost
	s.numbers[w.Number] = s.Send(m)
	if m.Client == 0 {
		s.texts[s.numbers[w.Number]] = m.Text
	}
}

// omittedEntries returns count entries after prev in a sender's log, with only their terms, or nil if the log lacks them.
// A leader resends ever more entries to an unreachable follower, so the results share one array wherever they agree.
func (s *Scene) omittedEntries(sender int, prev raft.Index, count int) []raft.LogEntry {
	log := s.logs[sender]
	if prev > toIndex(len(log)) || count > len(log[prev:]) {
		return nil
	}
	end := prev + toIndex(count)
	for i, e := range log[:end] {
		if i < len(s.omitted) && s.omitted[i].Term != e.Term {
			s.omitted = slices.Clone(s.omitted[:i]) // earlier messages keep the old array
		}
		if i == len(s.omitted) {
			s.omitted = append(s.omitted, raft.LogEntry{Term: e.Term})
		}
	}
	return s.omitted[prev:end]
}

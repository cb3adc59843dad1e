package judge

import (
	"fmt"
	"maps"
	"strings"

	"raftkv/internal/trace"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// clusterScene records a cluster.
type clusterScene struct {
	*scene
	c        *rafttest.Cluster
	numbers  map[int]uint64    // the trace's number of each message, by rafttest.Waiting.Number
	fields   map[uint64]string // the text of each message between servers, by its number in the trace
	open     map[int]int       // the number of each client's latest call
	snapshot map[int]int       // the last known snapshot index of each server, which a crashed server cannot report
}

// Observe makes T a [rafttest.Observer].
func (t *T) Observe(c *rafttest.Cluster) func(rafttest.Event) {
	if !t.recorded {
		return nil
	}
	return clusterScene{t.newScene(len(c.Servers())), c, map[int]uint64{}, map[uint64]string{}, map[int]int{}, map[int]int{}}.take
}

// take records one event of the cluster.
func (s clusterScene) take(e rafttest.Event) {
	s.now = s.c.Now()
	switch e.Kind {
	case "step":
		routine := s.arrived != 0 || e.Text == "starts" || strings.Contains(e.Text, " timer ")
		what := strings.TrimSpace(e.Text + " " + s.fields[s.arrived])
		s.step(e.Server.ID(), trace.Step{What: what, Drawn: !routine}, s.state(e.Server))
	case "crash":
		s.step(e.Server.ID(), trace.Step{What: e.Text, Outside: true, Down: true, Drawn: e.Text != "crashes"}, s.state(e.Server))
	case "send":
		s.sent(e.Message, e.Text)
	case "arrive":
		arrive := trace.Arrive{At: s.now, Message: s.numbers[e.Message.Number], Lost: e.Text}
		if e.Message.Kind != "answer" {
			arrive.Server = toID(e.Message.To)
			if e.Text == "" {
				s.arrived = arrive.Message
			}
		}
		s.add(arrive)
	case "call":
		s.open[e.Client] = s.call(e.Client, clientName(e.Client), e.Text)
	case "timeout":
		s.add(trace.Note{At: s.now, Client: e.Client, Text: fmt.Sprint("no answer from ", e.Server)})
	case "return":
		s.add(trace.Answer{At: s.now, Client: e.Client, Call: s.open[e.Client], Outcome: e.Text})
	case "network":
		s.add(trace.Network{At: s.now, Text: e.Text, Cut: s.cut()})
	}
}

// sent records a message of any kind. If the network drops the message immediately, lost says why;
// otherwise lost is "".
func (s clusterScene) sent(w rafttest.Waiting, lost string) {
	_, said, _ := strings.Cut(w.Text, ": ")
	var m trace.Send
	switch w.Kind {
	case "request":
		s.add(trace.Attempt{At: s.now, Client: w.From, Call: s.open[w.From], Server: toID(w.To)})
		m = trace.Send{Client: w.From, To: toID(w.To), Text: said}
	case "answer":
		m = trace.Send{From: toID(w.From), Client: w.To, Text: said}
	default:
		m = s.between(w.From, w.To, w.Body)
	}
	m.Lost = lost
	s.numbers[w.Number] = s.send(m)
	if m.Client == 0 {
		s.fields[s.numbers[w.Number]] = m.Text
	}
}

func (s clusterScene) state(server *rafttest.Server) serverState {
	now := serverState{Status: server.Status(), log: server.Log(), configuration: server.Configuration()}
	if node, ok := server.Node().(*program.Node); ok {
		s.snapshot[server.ID()], _ = node.Snapshot()
	}
	if node, ok := server.Node().(rafttest.Service); ok {
		now.data = maps.Clone(node.Data())
	}
	now.snapshot = s.snapshot[server.ID()]
	return now
}

// cut returns the pairs of servers whose connection is cut in at least one direction.
func (s clusterScene) cut() (pairs [][2]int) {
	for _, a := range s.c.Servers() {
		for _, b := range s.c.Servers()[a.ID():] {
			if !s.c.Connected(a, b) || !s.c.Connected(b, a) {
				pairs = append(pairs, [2]int{a.ID(), b.ID()})
			}
		}
	}
	return pairs
}

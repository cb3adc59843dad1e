package judge

import (
	"encoding/json"
	"maps"
	"reflect"

	"raftkv/internal/trace"
	"raftkv/internal/trace/scene"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// clusterScene records a cluster.
type clusterScene struct {
	*recording
	c     *rafttest.Cluster
	nodes map[int]*program.Node // the latest of each server, also after a crash
}

// Observe makes T a [rafttest.Observer].
func (t *T) Observe(c *rafttest.Cluster) func(rafttest.Event) {
	t.step, t.firstMistake = "", nil // no single server is to blame for what this cluster does
	if !t.recorded {
		return nil
	}
	return clusterScene{t.newRecording(len(c.Servers())), c, map[int]*program.Node{}}.take
}

// take records one event of the cluster.
func (s clusterScene) take(e rafttest.Event) {
	w := e.Message
	event := scene.Event{Kind: e.Kind, At: s.c.Now(), Client: e.Client, Text: e.Text, Message: scene.Message{From: w.From, To: w.To, Text: w.Text}}
	switch {
	case e.Server != nil:
		event.Server, event.State = e.Server.ID(), s.state(e.Server)
	case e.Kind == "send" && w.Kind == "message":
		event.Message = s.between(w.From, w.To, w.Body)
	case e.Kind == "network":
		event.Cut = s.c.Cuts()
	}
	event.Message.Kind, event.Message.Number = w.Kind, w.Number
	s.t.scene = s.recording
	s.Take(event)
}

func (s clusterScene) state(server *rafttest.Server) scene.State {
	now := scene.State{Status: server.Status(), Log: server.Log()}
	if s.t.hasMembers {
		now.Configuration = server.Configuration()
	}
	if node, ok := server.Node().(rafttest.Service); ok {
		now.Data = maps.Clone(node.Data())
	}
	now.Inside = &trace.Inside{Groups: s.inside(server, now), Prints: s.t.prints()}
	if node := s.nodes[server.ID()]; node != nil {
		now.Snapshot, _ = node.Snapshot()
	}
	return now
}

// between describes a message between two servers. message is a program.Packet, or a message of a
// published part.
func (s *recording) between(from, to int, message any) scene.Message {
	body := reflect.ValueOf(message).FieldByName("Body").Elem()
	m := scene.Message{From: from, To: to, Type: body.Type().Name(), Text: rafttest.Describe(message)}
	m.Fields, _ = json.Marshal(body.Interface())       // without Fields, the picture shows Text
	if s.t.logless && m.Type == "AppendEntriesReply" { // the check's type has a field Success, which part 1 lacks
		m.Fields, _ = json.Marshal(struct{ Term uint64 }{body.FieldByName("Term").Uint()})
	}
	return m
}

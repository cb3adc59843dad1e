package judge

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"raftkv/internal/explore"
	"raftkv/internal/labs/fields"
	"raftkv/internal/trace"
	"raftkv/internal/trace/scene"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// This file records what a student debugs with: the fields of a server, its disk, and its prints.

// prints returns what the student's code has printed since the previous call.
func (t *T) prints() []string {
	return rafttest.Map(t.program.Prints(), func(line string) string {
		_, text, _ := strings.Cut(line, " prints | ")
		return text
	})
}

// groupsOf decodes the fields that a program has reported.
func groupsOf(reported json.RawMessage) []trace.Group {
	var groups []fields.Group
	if json.Unmarshal(reported, &groups) != nil {
		return nil // it has not answered yet
	}
	return explore.Groups(groups)
}

// inside returns the disk and the fields of a server with the student's Raft. If the server is down, or
// has failed while it was starting, node is nil.
func (t *T) inside(node *program.Node, disk json.RawMessage) (groups []trace.Group) {
	var saved raft.PersistentState
	if !t.forgets && (disk == nil || json.Unmarshal(disk, &saved) == nil) {
		log := rafttest.Map(saved.Entries, func(e raft.LogEntry) rafttest.Entry { return rafttest.At(0, e.Term, e.Command) })
		status := rafttest.Status{Term: int(saved.CurrentTerm), VotedFor: int(saved.VotedFor)}
		groups = append(groups, diskGroup(status, int(saved.Snapshot.Index), int(saved.Snapshot.Term), log))
	}
	if node == nil {
		return groups
	}
	if groups != nil {
		index, term := node.Snapshot()
		for i, inMemory := range diskGroup(node.Status(), index, term, node.Log()).Fields {
			if f := &groups[0].Fields[i]; f.Value != inMemory.Value {
				f.Warning = "but in memory: " + inMemory.Value
			}
		}
	}
	return slices.Concat(groups, groupsOf(node.Fields()))
}

// diskGroup describes a persistent state. index and term are those of the snapshot, and log follows it.
func diskGroup(status rafttest.Status, index, term int, log []rafttest.Entry) trace.Group {
	var parts []string
	if index != 0 {
		parts = append(parts, fmt.Sprintf("a snapshot up to entry %d of term %d", index, term))
	}
	if len(log) == 1 {
		parts = append(parts, fmt.Sprintf("entry %d of term %d", index+1, log[0].Term))
	} else if len(log) > 1 {
		terms := fields.Text(rafttest.Map(log, func(e rafttest.Entry) int { return e.Term }))
		parts = append(parts, fmt.Sprintf("entries %d to %d of the terms %s", index+1, index+len(log), terms))
	}
	return trace.Group{Name: trace.Disk, Fields: []trace.Field{
		{Name: "currentTerm", Value: fmt.Sprint(status.Term)},
		{Name: "votedFor", Value: fmt.Sprint(status.VotedFor)},
		{Name: "log", Value: cmp.Or(strings.Join(parts, ", then "), "empty")},
	}}
}

// inside returns the disk and the fields of a server of a cluster.
func (s clusterScene) inside(server *rafttest.Server, now scene.State) []trace.Group {
	switch node := server.Node().(type) {
	case durableNode:
		s.nodes[server.ID()] = node.Node
		return s.t.inside(node.Node, node.Disk())
	case *program.Node:
		s.nodes[server.ID()] = node
		return s.t.inside(node, node.Disk())
	case kvServer: // it runs our Raft, which has saved everything at the end of a step
		return slices.Concat([]trace.Group{diskGroup(now.Status, 0, 0, now.Log)}, groupsOf(node.fields))
	}
	if crashed := s.nodes[server.ID()]; crashed != nil {
		return s.t.inside(nil, crashed.Disk())
	}
	if s.t.forgets {
		return nil
	}
	return []trace.Group{diskGroup(now.Status, 0, 0, now.Log)}
}

// timersOf says what a step has done to the timers.
func timersOf(e rafttest.Effects) string {
	var done []string
	for i, action := range []rafttest.TimerAction{e.ElectionTimer, e.HeartbeatTimer, e.ContactTimer} {
		if verb := map[rafttest.TimerAction]string{rafttest.RestartTimer: "restarts", rafttest.StopTimer: "stops"}[action]; verb != "" {
			done = append(done, fmt.Sprintf("%s the %s timer", verb, []string{"election", "heartbeat", "contact"}[i]))
		}
	}
	return strings.Join(done, ", ")
}

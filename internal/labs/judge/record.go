package judge

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"raftkv/internal/explore"
	"raftkv/internal/trace"
	"raftkv/raft"
	"raftkv/rafttest"
)

// Record runs a check of a lab with one seed, and returns the run as a trace. Package viewer draws a trace
// as a sequence diagram, which the comments here call the picture. A check can start several clusters or
// single servers, and each of them is recorded as a separate scene. The trace contains only the scene in
// which the last event happened.
func Record(args []string, part string, c Check, seed uint64) []trace.Line {
	t := newT(args, part, seed, 0)
	t.recorded = true
	t.run(part, c.ID)
	s := cmp.Or(t.scene, t.newScene(1))
	if s.script != nil {
		s.script.catchUp()
	}
	if t.eventIsStep {
		s.drawLastStep()
	}
	run := trace.Run{Format: trace.FormatVersion, Title: fmt.Sprintf("Your code in check %s (%s), seed %d.", c.ID, c.Title, seed), Scripted: s.script != nil}
	if run.Scripted {
		run.Title += " Only server 1 runs; the check plays the rest."
	}
	for id := 1; id <= s.servers; id++ {
		run.Servers = append(run.Servers, toID(id))
	}
	return slices.Concat([]trace.Line{run}, s.lines, []trace.Line{t.verdict(s.now)})
}

// verdict returns the last line of the trace, which says whether the check has failed, and why. The viewer
// shows the first line of the verdict's text as its headline.
func (t *T) verdict(at time.Duration) trace.Verdict {
	name, rule, _ := strings.Cut(t.property, ": ")
	v := trace.Verdict{At: at, Failure: name, Text: rule + ". What happened: " + t.event}
	switch {
	case !t.failed:
		v.Text = ""
	case t.eventIsStep:
		v.Text = cmp.Or(rule, "see the last step") + "\n" + t.event
	case rule == "":
		v.Text = t.event
	}
	return v
}

// scene is the recording of one cluster or of one single server.
type scene struct {
	t       *T
	script  *script // nil for a cluster
	servers int     // the number of servers
	lines   []trace.Line
	now     time.Duration

	steps, messages uint64 // counters that number the steps and the messages
	calls           int
	arrived         uint64 // the message that the next step handles; 0 if there is none

	logs           map[int][]trace.Entry // by server
	configurations map[entryID]string    // the voters in each configuration entry seen so far, as text
}

// entryID names an entry. Two logs that have an entry with the same index and term have the same entry.
type entryID struct{ index, term int }

func (t *T) newScene(servers int) *scene {
	return &scene{t: t, servers: servers, logs: map[int][]trace.Entry{}, configurations: map[entryID]string{}}
}

func (s *scene) add(line trace.Line) { s.lines, s.t.scene = append(s.lines, line), s }

// serverState is what the picture shows of a server.
type serverState struct {
	rafttest.Status
	log           []rafttest.Entry // from index 1 on, also the entries that the snapshot covers
	snapshot      int
	configuration rafttest.Configuration
	data          map[string]string
}

// step records that a server has handled an event. The argument step describes the event, and the argument
// now is the server's state after the event.
func (s *scene) step(id int, step trace.Step, now serverState) {
	s.steps++
	step.At, step.Number, step.Server, step.Message = s.now, s.steps, toID(id), s.arrived
	s.arrived = 0
	step.State, step.Term, step.VotedFor = cmp.Or(now.State, "starting"), toTerm(now.Term), toID(now.VotedFor)
	step.Commit, step.Last, step.Saved = toIndex(now.CommitIndex), toIndex(len(now.log)), toIndex(len(now.log))
	step.Snapshot, step.First, step.Data = toIndex(now.snapshot), toIndex(now.snapshot+1), now.data
	if c := now.configuration; s.t.hasMembers {
		step.Voters, step.OldVoters = c.Voters, c.OldVoters
		if c.Index > now.snapshot && c.Index <= len(now.log) {
			s.configurations[entryID{c.Index, now.log[c.Index-1].Term}] = explore.ConfigurationText(c.OldVoters, c.Voters)
		}
	}
	s.add(step)
	s.log(id, now.log)
}

// drawLastStep makes the picture draw the last step as a box, unless a message's arrow already shows it.
// The picture usually omits timeouts and starts, but the last step is where the server failed.
func (s *scene) drawLastStep() {
	for i, line := range slices.Backward(s.lines) {
		if step, ok := line.(trace.Step); ok {
			step.Drawn = step.Drawn || step.Message == 0 && !step.Down
			s.lines[i] = step
			return
		}
	}
}

// log records the entries of a server's log that have changed.
func (s *scene) log(id int, entries []rafttest.Entry) {
	before, now := s.logs[id], make([]trace.Entry, len(entries))
	for i, e := range entries {
		now[i].Term = toTerm(e.Term)
		if e.Command != nil {
			now[i].Text, now[i].By = explore.ShortCommand(e.Command)
		} else if voters := s.configurations[entryID{i + 1, e.Term}]; voters != "" {
			now[i].Text = "voters " + voters
		}
	}
	same := 0
	for same < min(len(before), len(now)) && before[same] == now[same] {
		same++
	}
	if same < len(now) {
		s.add(trace.Log{Server: toID(id), From: toIndex(same + 1), Entries: now[same:]})
	}
	s.logs[id] = now
}

// send records a message, and returns its number.
func (s *scene) send(m trace.Send) uint64 {
	s.messages++
	m.At, m.Message = s.now, s.messages
	s.add(m)
	return m.Message
}

// between returns the trace line for a message between two servers. body is a program.Packet, or a
// message of a published part.
func (s *scene) between(from, to int, body any) trace.Send {
	paper := explore.PaperBody(body)
	if reply, ok := paper.(raft.AppendEntriesReply); ok && s.t.logless {
		reply.Success = true // part 1 has no such field
		paper = reply
	}
	return trace.Send{From: toID(from), To: toID(to), Type: reflect.TypeOf(paper).Name(), Text: rafttest.Describe(body), Body: paper}
}

// call records the beginning of a client's call, and returns the number of the call.
func (s *scene) call(client int, name, text string) int {
	s.calls++
	s.add(trace.Call{At: s.now, Client: client, Call: s.calls, Name: name, Text: text})
	return s.calls
}

// clientName returns the letter that stands for a client in rafttest's output and in the picture's log
// entries.
func clientName(client int) string { return string(rune('A' + client - 1)) }

// A student's code can report any number, so these conversions treat a negative number as 0.
func toID(n int) raft.ServerID { return raft.ServerID(max(n, 0)) }
func toTerm(n int) raft.Term   { return raft.Term(max(n, 0)) }
func toIndex(n int) raft.Index { return raft.Index(max(n, 0)) }

package anyraft

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"

	"raftkv/internal/anyraft/drive"
	"raftkv/internal/trace"
	"raftkv/raft"
)

// WriteTrace writes the run to a file that raftlab explore shows. repeat is the command that
// repeats the run.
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

// traceID returns the id of a server in a trace, where 0 means none.
func traceID(server int) raft.ServerID { return raft.ServerID(unsigned(server + 1)) }

func unsigned(n int) uint64 { return uint64(max(n, 0)) }

func (o Outcome) traceLines(repeat string) []trace.Line {
	run := trace.Run{Format: trace.FormatVersion, Title: fmt.Sprintf("%s, seed %d", o.Story.Name, o.Seed), Repeat: repeat, FromZero: true}
	lines := []trace.Line{nil}
	states, lost := map[int]drive.State{}, map[int]bool{}
	for _, e := range o.Events {
		lost[e.Message] = lost[e.Message] || e.Kind == drive.Lost
	}
	faults, last := 0, 0
	for _, e := range o.Events {
		switch e.Kind {
		case drive.Sent:
			name, _, _ := strings.Cut(e.Text, "{")
			send := trace.Send{At: e.At, Message: unsigned(e.Message), From: traceID(e.Server), To: traceID(e.To), Type: strings.Replace(name, " reply", "Reply", 1), Text: e.Text, Copies: 1}
			if lost[e.Message] {
				send.Lost, send.Copies = "the network drops it", 0
			}
			lines = append(lines, send)
		case drive.Note:
			if faults > 0 {
				lines = append(lines, trace.FaultEnd{At: e.At, Fault: faults})
			}
			faults++
			lines = append(lines, trace.Fault{At: e.At, Fault: faults, Text: e.Text})
		case drive.Step:
			if _, known := states[e.Server]; !known {
				states[e.Server], run.Servers = drive.State{Vote: -1}, append(run.Servers, traceID(e.Server))
			}
			if e.Message != 0 {
				lines = append(lines, trace.Arrive{At: e.At, Message: unsigned(e.Message), Server: traceID(e.Server)})
			}
			last, lines = len(lines), append(lines, traceStep(e, states[e.Server], len(lines)))
		case drive.Changed:
			step := traceStep(e, *e.State, len(lines))
			if before, ok := lines[last].(trace.Step); ok && !e.Timer {
				step.What, step.Message, step.Changes = before.What, before.Message, e.Text
				lines = append(lines[:last], lines[last+1:]...)
			}
			states[e.Server], last = *e.State, 0
			lines = append(lines, step, traceLog(e))
		case drive.Lost:
		}
	}
	lines[0] = run
	return append(lines, trace.Verdict{At: o.Moment(), Failure: o.Rule, Text: o.Text})
}

func traceStep(e drive.Event, s drive.State, number int) trace.Step {
	step := trace.Step{
		At: e.At, Number: unsigned(number), Server: traceID(e.Server), Outside: s.Down, Down: s.Down, Message: unsigned(e.Message), What: e.Text,
		State: "follower", Term: raft.Term(unsigned(s.Term)), Last: raft.Index(len(s.Log)), Saved: raft.Index(len(s.Log)),
	}
	// The trace has only the entries that are in the log, so it counts from the first of them.
	step.Commit = min(step.Last, raft.Index(unsigned(s.Applied-s.Snapshot)))
	if s.Term > 0 {
		step.VotedFor = traceID(s.Vote)
	}
	if s.Leads {
		step.State = "leader"
	} else if step.VotedFor == step.Server {
		step.State = "candidate"
	}
	return step
}

func traceLog(e drive.Event) trace.Log {
	log := trace.Log{Server: traceID(e.Server), From: 1}
	for _, entry := range e.State.Log {
		text := ""
		if entry.Command != 0 {
			text = strconv.Itoa(entry.Command)
		}
		log.Entries = append(log.Entries, trace.Entry{Term: raft.Term(unsigned(entry.Term)), Text: text})
	}
	return log
}

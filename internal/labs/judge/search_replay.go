package judge

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"raftkv/internal/labs/raftwire"
	"raftkv/internal/labs/search"
	"raftkv/internal/parttest"
	"raftkv/internal/trace"
	"raftkv/internal/trace/scene"
	part3 "raftkv/part3-persistence"
	part8 "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// replay is a script of the search, played with a process for each server.
type replay struct {
	t       *T
	steps   []replayStep
	failure *search.Failure
}

// replayStep is one input of a server.
type replayStep struct {
	in     raftwire.ReplayInput
	out    *raftwire.ReplayOutput // nil if the server has failed in this step
	disk   json.RawMessage        // after the step
	prints []string
}

// replay plays the script of a proposed failure. It returns nil unless the same rule is broken by the same event.
func (t *T) replay(lab int, proposed *search.Failure) *replay {
	script := proposed.Script
	if script.Lab != lab || !script.Valid() {
		return nil
	}
	t.program.Args = append(slices.Clip(t.args), raftwire.Replay)
	// With the low limit that grade --memory gives a server, a run with long commands would not repeat, and unsafe
	// code would keep its points. The search has just played this run, so all servers together fit into this limit.
	t.program.Limits.Memory = raftwire.SearchMemory
	defer t.program.Close()
	r := &replay{t: t}
	r.failure = search.Play(script, func() search.Server { return &remoteServer{replay: r} })
	if r.failure == nil || r.failure.Rule != proposed.Rule || len(r.failure.Script.Events) != len(script.Events) {
		return nil
	}
	return r
}

// remoteServer is a [search.Server] in a process of its own. Each start begins a new process, so only the disk
// survives a crash.
type remoteServer struct {
	replay  *replay
	process *program.Process
	disk    json.RawMessage
	latest  *raftwire.ReplayOutput
}

func (s *remoteServer) Step(in search.Input) search.Effects {
	t, step := s.replay.t, replayStep{in: raftwire.ReplayInput{Input: in}}
	defer func() { // also if the server fails
		step.disk, step.prints = s.disk, t.prints()
		s.replay.steps = append(s.replay.steps, step)
	}()
	if text, ok := in.Message.(string); ok {
		step.in.Message = json.RawMessage(text)
	}
	if in.Kind == search.Start {
		if s.process != nil {
			s.process.Stop()
		}
		s.process, step.in.Disk = t.program.Run(), s.disk
	}
	s.latest = new(raftwire.ReplayOutput)
	s.process.Ask(step.in, s.latest)
	if step.out = s.latest; in.Kind == search.Saved {
		s.disk = s.latest.Disk
	}
	return s.latest.Effects
}

func (s *remoteServer) Entry(index int) search.Entry {
	return s.latest.Log[index-s.latest.Status.SnapshotIndex-1]
}

// report writes the run to the trace, records it for the picture, and fails the check.
func (r *replay) report() {
	t, script := r.t, r.failure.Script
	if t.trace != nil {
		fmt.Fprintf(t.trace, "\nThe search has found this run of %d servers, with the voters %v. Messages that do not appear are lost.\n\n",
			script.Servers, search.IDs[int](script.Founders))
	}
	if t.recorded {
		t.scene = t.newRecording(script.Servers)
	}
	numbers := map[int]int{} // by the number of an event: its place in the script, from 1
	for i, e := range script.Events {
		numbers[e.Number] = i + 1
	}
	states := make([]scene.State, script.Servers+1)
	lastEvent := ""
	for rest := r.steps; len(rest) > 0; {
		// The inputs Saved belong to the step that has caused them.
		n := 1
		for n < len(rest) && rest[n].in.Kind == search.Saved {
			n++
		}
		in, last := rest[0].in, rest[n-1]
		var prints []string
		for _, step := range rest[:n] {
			prints = append(prints, step.prints...)
		}
		rest = rest[n:]
		what, now := r.describe(in), &states[in.Server]
		crashes := len(rest) > 0 && last.out != nil && last.out.Save
		if crashes {
			what += ", and crashes before its disk has written"
		}
		lastEvent = fmt.Sprintf("server %d %s", in.Server, what)
		r.update(now, last, prints)
		if t.trace != nil && (in.Number > 0 || len(prints) > 0) {
			fmt.Fprintf(t.trace, "%3d  server %d %s", numbers[in.Number], in.Server, what)
			if sent := numbers[in.Origin.Number]; in.Kind == search.Receive && sent != numbers[in.Number]-1 {
				fmt.Fprintf(t.trace, " (sent in event %d)", sent)
			}
			for _, line := range prints {
				fmt.Fprintf(t.trace, "\n       prints | %s", line)
			}
			if last.out != nil {
				fmt.Fprintf(t.trace, "\n       now %s", summary(last.out))
			}
			fmt.Fprintln(t.trace)
		}
		if t.recorded {
			r.draw(in, what, *now, crashes, rest)
		}
	}
	if t.recorded {
		t.scene.DrawLastStep()
	}
	t.unfinished = !r.failure.Unsafe
	e := given("a cluster of %d servers, all running your code", script.Servers).
		when("in event %d of a random run, %s", len(script.Events), lastEvent).
		got("%s", r.failure.What).
		want("%s", r.failure.Wanted())
	t.fail(*newMistake(r.failure.Rule, e), r.failure.Unsafe)
}

// describe says what a server does in a step.
func (r *replay) describe(in raftwire.ReplayInput) string {
	switch in.Kind {
	case search.Start:
		if in.Number == 0 {
			return "starts"
		}
		return "restarts from its disk"
	case search.Receive:
		body := r.read(in.Message)
		return r.t.describeDelivery(program.Packet{From: in.Origin.From, Body: body}) + listCommands(body)
	case search.Submit:
		return fmt.Sprintf("gets the command %s", shortCommand(in.Data))
	case search.Compact:
		return fmt.Sprint("takes a snapshot up to entry ", in.Index)
	case search.Read:
		return fmt.Sprint("gets read ", in.Index)
	case search.ChangeVoters:
		return fmt.Sprint("is asked to change the voters to ", search.IDs[int](in.Voters))
	}
	return "has " + [...]string{"an election", "a heartbeat", "a contact"}[in.Kind] + " timeout"
}

// listCommands names the commands in an AppendEntries, because the entries' terms do not show which one was skipped.
func listCommands(body any) string {
	var names []string
	switch args := body.(type) {
	case part3.AppendEntriesArgs:
		names = rafttest.Map(args.Entries, func(e part3.LogEntry) string { return string(e.Command) })
	case part8.AppendEntriesArgs:
		names = rafttest.Map(args.Entries, func(e part8.LogEntry) string { return string(e.Command) })
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
	if len(names) == 0 {
		return ""
	}
	return ", carrying " + parttest.Printable(strings.Join(names, ", "), longestMessage/2)
}

// read decodes a message for the trace or the picture, with short forms of its commands.
func (r *replay) read(message json.RawMessage) any {
	body := r.t.program.Read(message)
	switch args := body.(type) {
	case part3.AppendEntriesArgs:
		for i, e := range args.Entries {
			args.Entries[i].Command = shortCommand(e.Command)
		}
	case part8.AppendEntriesArgs:
		for i, e := range args.Entries {
			args.Entries[i].Command = shortCommand(e.Command)
		}
	}
	return body
}

// shortCommand returns a long command of the search as one word, such as "c002…(131072B)". The command itself
// is "c002 c003 c004 …", which would look like many entries.
func shortCommand(command []byte) []byte {
	const name = len("c002")
	if len(command) <= name {
		return command
	}
	return fmt.Appendf(nil, "%s…(%dB)", command[:name], len(command))
}

// summary describes a server after a step.
func summary(out *raftwire.ReplayOutput) string {
	s := out.Status
	text := fmt.Sprintf("%s in term %d, commitIndex %d, ", s.State, s.Term, s.CommitIndex)
	if s.SnapshotIndex != 0 {
		text += fmt.Sprintf("snapshot up to entry %d, ", s.SnapshotIndex)
	}
	text += fmt.Sprint("terms in the log ", rafttest.Map(out.Log, func(e search.Entry) int { return e.Term }))
	if s.Configuration.Voters != 0 {
		text += ", " + s.Configuration.String()
	}
	return text
}

// update brings what the picture shows of a server up to date after a step.
func (r *replay) update(now *scene.State, step replayStep, prints []string) {
	now.Inside = &trace.Inside{Groups: r.t.inside(nil, step.disk), Prints: prints}
	if step.out == nil {
		return
	}
	now.Inside.Groups = append(now.Inside.Groups, groupsOf(step.out.Fields)...)
	s := step.out.Status
	now.Status = rafttest.Status{State: s.State, Term: s.Term, VotedFor: s.VotedFor, CommitIndex: s.CommitIndex}
	now.Snapshot, now.Configuration = min(max(s.SnapshotIndex, 0), maxCovered), configurationOf(0, s.Configuration)
	now.Log = make([]rafttest.Entry, now.Snapshot)
	for _, e := range step.out.Log {
		now.Log = append(now.Log, rafttest.At(e.Index, e.Term, shortCommand(e.Command)))
		if r.t.recorded && e.Configuration.Voters != 0 {
			r.t.scene.NoteConfiguration(e.Term, configurationOf(e.Index, e.Configuration))
		}
	}
}

func configurationOf(index int, c search.Configuration) rafttest.Configuration {
	return rafttest.Configuration{Index: index, Voters: search.IDs[int](c.Voters), OldVoters: search.IDs[int](c.OldVoters)}
}

// draw adds a step to the picture, with those of its messages that a later step receives. A message is
// known to the picture by the number of the event that receives it.
func (r *replay) draw(in raftwire.ReplayInput, what string, now scene.State, crashes bool, later []replayStep) {
	s := r.t.scene
	s.Now += eventTime
	if in.Kind == search.Receive {
		s.Take(scene.Event{Kind: "arrive", At: s.Now, Message: scene.Message{Number: in.Number, To: in.Server}})
	}
	s.Step(in.Server, trace.Step{What: what, Drawn: crashes || in.Kind != search.Receive && in.Number > 0}, now)
	if crashes {
		return // the restart has the same number, and draws the messages
	}
	for _, step := range later {
		if o := step.in.Origin; step.in.Kind == search.Receive && o.Number == in.Number && o.From == in.Server {
			m := s.between(o.From, step.in.Server, program.Packet{Text: step.in.Message, Body: r.read(step.in.Message)})
			m.Number = step.in.Number
			s.Take(scene.Event{Kind: "send", At: s.Now, Message: m})
		}
	}
}

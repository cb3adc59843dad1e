package anyraft

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/internal/anyraft/drive"
	"raftkv/internal/gotool"
	"raftkv/internal/ulimit"
	"raftkv/rafttest/program"
)

// Status is the verdict on a story, which is a scripted test scenario.
type Status string

// The values of Status.
const (
	OK      Status = "ok"
	Fail    Status = "FAIL"
	Limit   Status = "limit" // raftlab cannot run the code; that does not mean that it is wrong
	Remark  Status = "note"  // the story has failed, but it does not count for the verdict
	Skipped Status = "skip"
)

// Outcome is the result of running a story with its seeds, up to the first seed that fails.
type Outcome struct {
	drive.Result
	Story  drive.Story
	Status Status
	Events []drive.Event // the events of the run that failed, or of the last run if Options.Trace is set

	Request Request // for a service: the clerk's call that the failure is about

	wrongResult   bool   // the failure is a history that is not linearizable
	onlyNote      bool   // the failure is the repeated write of a part 4, or a handler that has missed its entry
	printsLeftOut int64  // bytes at the beginning of the tested code's output that Events lacks
	logField      string // Found.Log of the first story; a service's stories read that field only to draw the logs
}

// Options are the settings of [Program.Test].
type Options struct {
	Only      string   // the name of a story; "" runs all. With a name, Outcome.Events also has what the tested code prints.
	Seeds     []uint64 // nil means the default seeds of each story
	Log, Vote string   // the names of the Raft's fields for its log and its vote; if "", the field is searched for
	Trace     bool     // also return the events of a run that passes
}

// Test runs the first story, which finds out what the Raft can do. Then it runs, in parallel, the other
// stories that the Raft is ready for. It calls report in the order of the stories. A failure of the
// Raft is an [Outcome]; an error means that raftlab itself could not work.
func (p *Program) Test(ctx context.Context, o Options, report func(Outcome)) error {
	job := drive.Job{Story: drive.Calm, Seeds: []uint64{1}, Found: drive.Found{Log: o.Log, Vote: o.Vote}}
	job.Journal.Prints = o.Only != ""
	if o.Only == drive.Calm && o.Seeds != nil {
		job.Seeds = o.Seeds
	}
	calm, err := p.run(ctx, drive.Stories[0], job, o.Trace && o.Only == drive.Calm)
	if err != nil {
		return err
	}
	if !calm.Found.Leader {
		calm.Found = drive.Found{} // otherwise it would still have the field names that the user gave
	}
	calm.logField = calm.Found.Log
	report(calm)

	stories := slices.DeleteFunc(slices.Clone(drive.Stories[1:]), func(s drive.Story) bool { return o.Only != "" && s.Name != o.Only })
	return p.sideBySide(ctx, stories, calm, o, report)
}

// sideBySide plays stories on all processors, and calls report in their order.
func (p *Program) sideBySide(ctx context.Context, stories []drive.Story, calm Outcome, o Options, report func(Outcome)) error {
	outcomes := make([]func() (Outcome, error), len(stories))
	next := make(chan int, len(stories))
	for i, story := range stories {
		next <- i
		outcomes[i] = sync.OnceValues(func() (Outcome, error) { return p.play(ctx, story, calm, o) })
	}
	close(next)
	var workers sync.WaitGroup
	defer workers.Wait()
	for range runtime.NumCPU() - 1 { // the loop below also plays stories
		workers.Go(func() {
			for i := range next {
				_, _ = outcomes[i]()
			}
		})
	}
	for _, outcome := range outcomes {
		out, err := outcome()
		if err != nil {
			return err
		}
		report(out)
	}
	return nil
}

// skipReason returns why a Raft cannot play a story, or "" if it can.
func skipReason(story drive.Story, calm Outcome) string {
	found := calm.Found
	has := []bool{true, found.Leader, found.Commands, found.Commands && found.Disk, found.Snapshots}[story.Needs]
	switch {
	case has && calm.Status != Limit:
		return ""
	case calm.Status != OK:
		return "the story " + drive.Calm + " must pass first"
	case found.NoCommands:
		return "your Raft takes no commands yet"
	case story.Needs == drive.NeedsDisk:
		return "your Raft does not persist its state yet"
	}
	return "your Raft does not save snapshots yet"
}

// seedsInAProcess is how many seeds one process plays. It limits the memory, because the goroutines
// of a server stay until the process ends.
const seedsInAProcess = 20

// play runs a story with one seed after the other, until a run does not pass.
func (p *Program) play(ctx context.Context, story drive.Story, calm Outcome, o Options) (Outcome, error) {
	out := Outcome{Story: story, Status: Skipped}
	if out.Text = skipReason(story, calm); out.Text != "" {
		return out, nil
	}
	seeds := o.Seeds
	if seeds == nil {
		seeds = Seeds(story.Seeds)
	}
	together := seedsInAProcess
	if p.raft.Service != "" {
		together = 1 // a process returns one history
	}
	var note Outcome // the first note, or the first about a missed entry; it must not hide a failure with a later seed
	for some := range slices.Chunk(seeds, together) {
		before := out
		var err error
		journal := drive.JournalOptions{Prints: o.Only != "", Log: calm.logField}
		out, err = p.run(ctx, story, drive.Job{Story: story.Name, Seeds: some, Found: calm.Found, Journal: journal}, o.Trace)
		out.Runs, out.Reached = out.Runs+before.Runs, out.Reached+before.Reached
		if err != nil || out.Status != OK && !out.onlyNote {
			return out, err
		}
		if out.onlyNote && (!note.onlyNote || note.History.Missed == nil && out.History.Missed != nil) {
			note = out
		}
	}
	if note.onlyNote {
		note.Runs = out.Runs
		return note, nil
	}
	return out, nil
}

// Seeds returns the seeds 1 to n.
func Seeds(n int) (seeds []uint64) {
	for seed := uint64(1); len(seeds) < n; seed++ {
		seeds = append(seeds, seed)
	}
	return seeds
}

var limits = program.Limits{CPU: 5 * time.Minute, Memory: 4 << 30, FileSize: 1 << 30}

// run runs one job in a new process. If trace is set, the outcome has events even if the job passes.
func (p *Program) run(ctx context.Context, story drive.Story, job drive.Job, trace bool) (Outcome, error) {
	out := Outcome{Story: story, Status: OK}
	top, err := os.MkdirTemp(p.dir, "run-") // files that the Raft writes go here, too
	if err != nil {
		return out, err
	}
	defer os.RemoveAll(top)
	dir, err := p.newWorkDir(top)
	if err != nil {
		return out, err
	}
	text, err := json.Marshal(job)
	if err != nil {
		return out, err
	}
	if err := os.WriteFile(filepath.Join(dir, drive.JobFile), text, 0o600); err != nil {
		return out, err
	}
	printed, err := os.Create(filepath.Join(dir, drive.OutputFile)) // not a pipe, because package drive reads the file's size before each step
	if err != nil {
		return out, err
	}
	defer printed.Close()
	cmd := exec.CommandContext(ctx, p.binary())
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, printed, printed
	cmd.Env = append(cmd.Environ(), "GOTRACEBACK=single")
	if err := limits.Start(cmd); err != nil {
		return out, gotool.ExplainStart(err)
	}
	ended := cmd.Wait()
	if ctx.Err() != nil {
		return out, ctx.Err()
	}
	text, _ = os.ReadFile(filepath.Join(dir, drive.ResultFile)) // it is missing if the Raft dies in an init function
	if json.Unmarshal(text, &out.Result) != nil || !out.Done {
		if lower := ulimit.Time(limits.CPU); lower != nil && !cmd.ProcessState.Exited() {
			return out, fmt.Errorf("%w: the run was ended (%v), and %w", gotool.ErrSetup, cmd.ProcessState, lower)
		}
		exitStack, _ := os.ReadFile(filepath.Join(dir, drive.ExitFile)) // it is missing unless the code has called log.Fatal or the like
		if err := out.explainDeath(tail(printed), string(exitStack), ended); err != nil {
			return out, err
		}
		p.markLimit(&out)
		if lower := ulimit.Memory(limits.Memory); lower != nil { // Go ends with the same exit code for a panic and for a lack of memory
			out.Text += "; if it lacks memory: " + lower.Error()
		}
	}
	p.checkHandlers(&out)
	out.checkHistory()
	out.Goroutines = strings.ReplaceAll(out.Goroutines, "."+renamedMake, "."+p.raft.start.Name.Name)
	switch {
	case out.Rule == "":
	case story.Remark, out.onlyNote:
		out.Status = Remark
	case out.Limit:
		out.Status = Limit
	default:
		out.Status = Fail
	}
	if out.Status != OK || trace {
		out.Events, out.printsLeftOut = withPrints(readEvents(filepath.Join(dir, drive.JournalFile)), printed, !out.Done && out.Rule != "Exit")
		out.Events = slices.DeleteFunc(out.Events, func(e drive.Event) bool { return e.At > out.Request.end() })
		out.Goroutines = p.ownFrames(out.Goroutines)
	}
	return out, nil
}

// tail returns the end of a file.
func tail(f *os.File) string {
	data := make([]byte, 256<<10)
	info, err := f.Stat()
	if err != nil {
		return err.Error()
	}
	n, _ := f.ReadAt(data, max(0, info.Size()-int64(len(data)))) // a short file ends with io.EOF
	return string(data[:n])
}

// panicReport matches the message of a panic and the stack of its goroutine.
var panicReport = regexp.MustCompile(`(?s)^(?:panic|fatal error): (.*?)\n(?:.*?\n)??(goroutine \d+ .*?)(?:\n\n|$)`)

// explainDeath fills in why a process has ended without a result. The argument printed is the end of
// the process's output, and exitStack is the content of [drive.ExitFile].
func (o *Outcome) explainDeath(printed, exitStack string, ended error) error {
	if _, why, ok := strings.Cut(printed, drive.Trouble); ok {
		return fmt.Errorf("%s%s", drive.Trouble, why)
	}
	var exit *exec.ExitError
	failed := errors.As(ended, &exit)
	// The runtime exits with 2 after a panic.
	if m := panicReport.FindStringSubmatch(printed[crashDump(printed):]); m != nil && failed && exit.ExitCode() == 2 {
		o.Rule, o.Text, o.Goroutines = "Panic", m[1], m[2]
		return nil
	}
	o.Rule, o.Text, o.Goroutines = "Exit", "your code has ended the process", exitStack
	if failed && !exit.Exited() {
		o.Rule, o.Text, o.Limit = "Too much time or memory", "the process was ended", true
	}
	if ended != nil {
		o.Text += fmt.Sprintf(" (%v)", ended)
	}
	if printed = strings.TrimSpace(printed); printed != "" {
		o.Text += fmt.Sprintf("; the last line that it printed: %.300s", printed[strings.LastIndex(printed, "\n")+1:])
	}
	return nil
}

// missingFile matches the error of package os for a file that does not exist, on Unix and on Windows.
var missingFile = regexp.MustCompile(`: (no such file or directory|The system cannot find the (file|path) specified)`)

// sharedBetweenServers matches the panics of the runtime for a channel or a timer that two servers
// use. Each server runs in its own bubble of package synctest, and bubbles must not share those.
var sharedBetweenServers = regexp.MustCompile(`synctest|^(time went backwards|bad ts|timer data corruption|racy use of timers|ts set in timer|wrong timers)`)

// markLimit sets o.Limit, and adds advice, if a panic or an exit was caused by the way raftlab runs
// the Raft and not by a bug in the Raft.
func (p *Program) markLimit(o *Outcome) {
	if missingFile.MatchString(o.Text) {
		o.Rule, o.Text, o.Limit = "A file is missing", o.Text+"; "+whichFilesAreCopied, true
	}
	if o.Rule != "Panic" {
		return
	}
	switch advice, misfit := strings.CutPrefix(o.Text, drive.Misfit); {
	case misfit:
		o.Rule, o.Text = "The interface differs", advice
	case sharedBetweenServers.MatchString(o.Text):
		o.Rule = "Servers share a channel or a timer"
		o.Text += "; move it from a global variable or a pool into the server"
	case p.raft.Style == Posts && p.raft.posts == nil && strings.Contains(o.Text, "nil") && strings.Contains(o.Goroutines, ".(*"+p.raft.network()+")."):
		o.Rule = "The interface differs"
		o.Text += "; raftlab passes an empty " + p.raft.network() + ", so use only its method Call"
	case p.ownFrames(o.Goroutines) == "":
		o.Rule = "A panic outside of your code"
		o.Text += "; compare your types and signatures with those that were handed out"
	default:
		return
	}
	o.Limit = true
}

// readEvents reads a journal. It skips an incomplete line, which a dying process can leave at the end.
func readEvents(name string) (events []drive.Event) {
	text, _ := os.ReadFile(name)
	for line := range bytes.Lines(text) {
		var e drive.Event
		if json.Unmarshal(line, &e) == nil {
			events = append(events, e)
		}
	}
	return events
}

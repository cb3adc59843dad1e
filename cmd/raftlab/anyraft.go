package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"raftkv/internal/anyraft"
	"raftkv/internal/anyraft/drive"
)

// tries is the maximum number of runs that --seed makes with its seed. A seed does not fix the order
// of goroutines, so a single run may not repeat a failure.
const tries = 20

// clusterOfOne is the note for a Raft that fails the story with a single server. A story is a scripted
// test scenario.
const clusterOfOne = "a single-server cluster does not work, but most courses do not require it"

var errTraceNeedsStory = errors.New("--trace shows a single story; choose one with --only STORY")

// folderTest has the flags and the state of the command raftlab test DIR.
type folderTest struct {
	anyraft.Options
	dir, traces string
	out         io.Writer
	outcomes    map[anyraft.Status]int
	clusters    int
	excused     bool            // an optional service is unfinished or cannot be run; see [anyraft.Choice]
	untested    []string        // sentences that say what the run has left out
	late        bool            // a service must also pass the stories with late requests
	calm        anyraft.Outcome // the outcome of the first story, which finds out what the Raft can do
}

func (f *folderTest) run(ctx context.Context) error {
	if f.Only != "" && !isServiceStory(f.Only) && !slices.ContainsFunc(drive.Stories, func(s drive.Story) bool { return s.Name == f.Only }) {
		return fmt.Errorf("there is no story %q; raftlab test without --only lists them", f.Only)
	}
	if f.Trace && f.Only == "" {
		return errTraceNeedsStory
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	began := time.Now()
	choice, err := anyraft.Choose(f.dir)
	if err != nil {
		return err
	}
	if choice.Service == nil && isServiceStory(f.Only) {
		return fmt.Errorf("%s has no key/value service built on its Raft; specify the service's folder, or one above it", f.dir)
	}
	raft := choice.Raft
	fmt.Fprintf(f.out, "A Raft in the style of %s: %s\n", raft.Style, raft.Start)
	program, err := f.build(ctx, raft)
	if err != nil {
		return err
	}
	f.outcomes = map[anyraft.Status]int{}
	if err := errors.Join(program.Test(ctx, f.Options, f.print), program.Close()); err != nil {
		return err
	}
	if err := f.testService(ctx, choice); err != nil {
		return err
	}
	if len(f.untested) > 0 {
		fmt.Fprintf(f.out, "\n%s\n", strings.Join(f.untested, "\n"))
	}
	fmt.Fprintf(f.out, "\n%d clusters in %v: ", f.clusters, time.Since(began).Round(time.Second))
	switch {
	case f.outcomes[anyraft.Fail] > 0:
		fmt.Fprintln(f.out, "a rule is broken.")
	case f.outcomes[anyraft.Limit] > 0:
		fmt.Fprintln(f.out, "no verdict, because of a limitation in raftlab.")
	case f.excused:
		fmt.Fprintln(f.out, "the Raft broke no rules in its own stories. The service is unfinished or cannot be tested, so it has no verdict.")
		return nil
	default:
		fmt.Fprintln(f.out, "no rule was broken.")
		return nil
	}
	return errNotAll
}

// build compiles a Raft or a service, and says so if that takes long.
func (f *folderTest) build(ctx context.Context, raft *anyraft.Raft) (*anyraft.Program, error) {
	defer sayWhile(f.out, 5*time.Second, "Still compiling. The first run takes longest, especially with cgo or other modules.")()
	return raft.Build(ctx)
}

// sayWhile prints a line after wait, and again at intervals that triple, until stop is called.
func sayWhile(out io.Writer, wait time.Duration, line string) (stop func()) {
	done := make(chan struct{})
	go func() {
		for ; ; wait *= 3 {
			select {
			case <-done:
				return
			case <-time.After(wait):
				fmt.Fprintln(out, line)
			}
		}
	}()
	return func() { done <- struct{}{} }
}

func (f *folderTest) print(o anyraft.Outcome) {
	if o.Story.Name == drive.Calm {
		f.calm = o
		fmt.Fprintf(f.out, "%s\n\n", strings.Join(anyraft.Checked(o.Found, f.Options), "\n"))
	}
	f.outcomes[o.Status]++
	f.clusters += o.Runs
	title := o.Story.Title
	switch {
	case o.Status == anyraft.Skipped:
		title = o.Text
	case o.Status == anyraft.Remark:
		title = clusterOfOne
	case o.Status == anyraft.OK && o.Reached == 0:
		title += " (but this Raft never reached the situation that the story tests)"
	}
	fmt.Fprintf(f.out, "  %-5s %-16s %s\n", o.Status, o.Story.Name, title)
	failed := o.Status == anyraft.Fail || o.Status == anyraft.Limit
	if f.Trace && o.Story.Name == f.Only {
		f.indent(o.Steps(true)...)
	}
	if failed {
		f.clusters++
		f.explain(o)
	}
}

func (f *folderTest) indent(lines ...string) {
	for line := range strings.Lines(strings.Join(lines, "\n") + "\n") {
		fmt.Fprintln(f.out, strings.TrimRight("        "+line, " \n"))
	}
}

func (f *folderTest) explain(o anyraft.Outcome) {
	f.indent(fmt.Sprintf("%s: %s", o.Rule, o.Text), fmt.Sprintf("at %.3f s with seed %d, in a cluster of %d", o.Moment().Seconds(), o.Seed, o.Servers))
	// One bug often fails several stories, so only the first failure shows its steps.
	if !f.Trace && (f.outcomes[anyraft.Fail]+f.outcomes[anyraft.Limit] == 1 || f.Only != "") {
		f.printLastSteps(o)
	}
	if o.Goroutines != "" {
		f.indent(o.Goroutines)
	}
	repeat := fmt.Sprintf("raftlab test %s --only %s --seed %d", anyraft.Quote(f.dir), o.Story.Name, o.Seed)
	for _, flag := range [][2]string{{" --log ", f.Log}, {" --vote ", f.Vote}} {
		if flag[1] != "" {
			repeat += flag[0] + flag[1]
		}
	}
	f.offer(o, repeat)
}

func (f *folderTest) printLastSteps(o anyraft.Outcome) {
	f.indent(slices.Concat([]string{"", "The last steps:"}, o.LastSteps(), []string{""})...)
}

// offer saves the trace of a run, and prints what to read, and the commands that repeat the run and that draw it.
func (f *folderTest) offer(o anyraft.Outcome, repeat string) {
	if page := o.Reading(); page != "" {
		f.indent("read     " + page)
	}
	f.indent("again    " + repeat)
	file, err := f.writeTrace(o, repeat)
	if err != nil {
		f.indent(fmt.Sprint("the run cannot be saved: ", err))
		return
	}
	f.indent("look     raftlab explore " + anyraft.Quote(file))
}

// writeTrace writes the trace to the folder of --out, or else to a temporary folder.
func (f *folderTest) writeTrace(o anyraft.Outcome, repeat string) (file string, err error) {
	if f.traces == "" {
		f.traces, err = os.MkdirTemp("", "raftlab-runs-")
	} else {
		err = os.MkdirAll(f.traces, 0o750)
	}
	if err != nil {
		return "", err
	}
	file = filepath.Join(f.traces, fmt.Sprintf("%s-%d.jsonl", o.Story.Name, o.Seed))
	return file, o.WriteTrace(file, repeat)
}

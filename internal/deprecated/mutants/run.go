package mutants

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"raftkv/internal/bugs"
	"raftkv/internal/userfile"
	"raftkv/rafttest/program"
)

// Options say what to run.
type Options struct {
	Root string   // the root folder of the repository
	Part string   // "part1" to "part5"
	Dir  string   // the folder with the student's tests
	Bugs []string // the names of the bugs to try; nil means all bugs that apply to the part
	Jobs int      // how many targets are built and tested at the same time; 0 means 1
}

// Target is a version of a part that the tests are run against: the solution, a correct variant, or
// the solution with a bug.
type Target struct {
	Name  string `json:"name"`
	Title string `json:"title"`

	// Failed lists the tests that failed, each with the first line of its failure message.
	Failed []Failure `json:"failed,omitempty"`

	right   bool // a correct variant, or the solution itself
	letter  bool // true if the target follows Figure 2 exactly; stories (scripted runs) need that, because they name terms and indexes
	changed map[string]string
}

// Failure is a test that failed on a target.
type Failure struct {
	Test string `json:"test"`
	Says string `json:"says"`
}

// Result is the assessment of a student's tests.
type Result struct {
	Part  string   `json:"part"`
	Tests []string `json:"tests"`

	// Killed and Missed are the bugs that the tests found and did not find. A test that also fails on
	// correct code does not count as finding a bug.
	Killed []Target `json:"killed"`
	Missed []Target `json:"missed"`

	// Alarms are the correct variants on which tests failed.
	Alarms []Target `json:"false_alarms"`

	Variants int `json:"variants"` // the number of correct variants, including the solution
}

// Run runs a student's tests against everything that Targets returns. It needs the sources of the
// repository and the go command. If the tests cannot be run on the solution at all, the error tells
// the student why.
func Run(ctx context.Context, o Options) (Result, error) {
	targets, err := Targets(o.Root, o.Part)
	if err != nil {
		return Result{}, err
	}
	if targets, err = chosen(targets, o.Bugs); err != nil {
		return Result{}, err
	}
	p := parts[o.Part]
	own, err := userfile.Glob(filepath.Join(o.Root, p.dir), "*_test.go")
	if err != nil {
		return Result{}, err
	}
	p.ownTests = slices.Clone(formerTests)
	for _, path := range own {
		p.ownTests = append(p.ownTests, filepath.Base(path))
	}
	s, err := read(o.Dir, p)
	if err != nil {
		return Result{}, err
	}
	dir, err := os.MkdirTemp("", "raftlab-mutants-")
	if err != nil {
		return Result{}, err
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	r := runner{o: o, p: p, s: s, dir: dir}
	// Run the solution first, so that tests that do not compile give one error and not one for each
	// target.
	if err := r.run(ctx, &targets[0]); err != nil {
		return Result{}, err
	}
	queue := make(chan *Target)
	var workers sync.WaitGroup
	for range max(1, o.Jobs) {
		workers.Go(func() {
			for t := range queue {
				if err := r.run(ctx, t); err != nil {
					cancel(fmt.Errorf("%s: %w", t.Name, err))
				}
			}
		})
	}
	for i := range targets[1:] {
		select {
		case queue <- &targets[1+i]:
		case <-ctx.Done():
		}
	}
	close(queue)
	workers.Wait()
	if ctx.Err() != nil {
		return Result{}, context.Cause(ctx)
	}
	return sum(o.Part, s.tests, targets), nil
}

// chosen returns the correct targets and the named bugs.
func chosen(targets []Target, bugs []string) ([]Target, error) {
	if len(bugs) == 0 {
		return targets, nil
	}
	for _, name := range bugs {
		if !slices.ContainsFunc(targets, func(t Target) bool { return !t.right && t.Name == name }) {
			return nil, fmt.Errorf("there is no bug %q that applies to this part", name)
		}
	}
	return slices.DeleteFunc(targets, func(t Target) bool { return !t.right && !slices.Contains(bugs, t.Name) }), nil
}

// sum sorts the targets into false alarms, killed bugs and missed bugs.
func sum(part string, tests []string, targets []Target) Result {
	r := Result{Part: part, Tests: tests}
	alarmists := map[string]bool{}
	for _, t := range targets {
		if !t.right {
			continue
		}
		r.Variants++
		if len(t.Failed) > 0 {
			r.Alarms = append(r.Alarms, t)
		}
		for _, f := range t.Failed {
			alarmists[f.Test] = true
		}
	}
	for _, t := range targets {
		if t.right {
			continue
		}
		t.Failed = slices.DeleteFunc(t.Failed, func(f Failure) bool { return alarmists[f.Test] })
		if len(t.Failed) > 0 {
			r.Killed = append(r.Killed, t)
		} else {
			r.Missed = append(r.Missed, t)
		}
	}
	return r
}

// runner holds the state of one call of Run.
type runner struct {
	o   Options
	p   part
	s   student
	dir string
}

// run builds the part with a target's change and the student's tests, and runs those tests.
func (r *runner) run(ctx context.Context, t *Target) error {
	dir, err := os.MkdirTemp(r.dir, "target-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary := filepath.Join(dir, "tests.exe")
	if err := r.build(ctx, binary, *t); err != nil {
		return err
	}
	return r.tests(ctx, binary, t)
}

// build compiles a test binary without debug information. It does not change the source tree: go
// build -overlay substitutes the changed files and the student's files, and hides the part's own
// tests.
func (r *runner) build(ctx context.Context, binary string, t Target) error {
	files := bugs.Files{}
	for _, name := range r.p.ownTests {
		files[path.Join(r.p.dir, name)] = "" // as if it were not there
	}
	adapter, err := adapters.ReadFile("adapters/" + r.o.Part + ".go.txt")
	if err != nil {
		return err
	}
	files[path.Join(r.p.dir, adapterFile)] = string(adapter)
	for name, text := range r.s.files {
		files[path.Join(r.p.dir, name)] = string(text)
	}
	if len(r.s.stories) > 0 {
		files[path.Join(r.p.dir, "student_stories_test.go")] = r.s.storyFile(r.p)
	}
	maps.Copy(files, t.changed)
	out, err := files.Go(ctx, r.o.Root, "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", binary, "./"+r.p.dir)
	if errors.As(err, new(*exec.ExitError)) {
		return fmt.Errorf("the tests do not compile on the %s:\n%s", t.Name, files.Named(strings.TrimSpace(out)))
	}
	return err
}

// tests runs the student's tests in one process if possible. If the process dies, the test that was
// running has failed, and the remaining tests run in a new process.
func (r *runner) tests(ctx context.Context, binary string, t *Target) error {
	waiting := slices.Clone(r.s.tests)
	if t.right && !t.letter {
		waiting = slices.DeleteFunc(waiting, func(test string) bool { return strings.HasPrefix(test, storyTest+"/") })
	}
	for len(waiting) > 0 {
		args := []string{"-test.v", "-test.run=" + next(waiting), "-test.timeout=0"}
		out, end, err := confine(ctx, binary, args...)
		if err != nil {
			return err
		}
		left := len(waiting)
		waiting = slices.DeleteFunc(waiting, func(test string) bool {
			passed, says := outcome(out, test)
			if says != "" {
				t.Failed = append(t.Failed, Failure{test, says})
			}
			return passed || says != ""
		})
		if end.UserTime()+end.SystemTime() >= limits.CPU*9/10 && !t.right && len(t.Failed) > 0 {
			break // the bug probably causes an infinite loop, and each further test would also run into the CPU limit
		}
		if len(waiting) < left {
			continue
		}
		// The process died before it started any test.
		for _, test := range waiting {
			t.Failed = append(t.Failed, Failure{test, "the tests ended early: " + end.String()})
		}
		break
	}
	slices.SortFunc(t.Failed, func(a, b Failure) int { return strings.Compare(a.Test, b.Test) })
	return nil
}

// next returns the -test.run pattern for the waiting tests that run together in the next process:
// either all stories or all Go tests, depending on the first waiting test.
func next(waiting []string) (pattern string) {
	_, _, stories := strings.Cut(waiting[0], "/")
	var names []string
	for _, test := range waiting {
		name, story, isStory := strings.Cut(test, "/")
		if isStory == stories {
			names = append(names, regexp.QuoteMeta(name))
			if stories {
				names[len(names)-1] = regexp.QuoteMeta(story)
			}
		}
	}
	pattern = "^(" + strings.Join(names, "|") + ")$"
	if stories {
		pattern = "^" + storyTest + "$/" + pattern
	}
	return pattern
}

// outcome finds the result of a test in the output of a run. It reports that the test has passed, or
// returns the first line of its failure message. If the test has not started, it returns false and
// "".
func outcome(out, test string) (passed bool, says string) {
	_, rest, found := strings.Cut("\n"+out, "\n=== RUN   "+test+"\n")
	if !found {
		return false, ""
	}
	if regexp.MustCompile(`(?m)^ *--- PASS: ` + regexp.QuoteMeta(test) + ` \(`).MatchString(rest) {
		return true, ""
	}
	for line := range strings.Lines(rest) {
		line = strings.TrimSpace(line)
		if place.MatchString(line) && !strings.HasSuffix(line, ".go:") {
			line = place.ReplaceAllString(line, "")
		}
		if line == "" || strings.HasPrefix(line, "=== ") || strings.HasPrefix(line, "--- ") || strings.HasPrefix(line, "Error Trace:") || frame.MatchString(line) {
			continue
		}
		return false, short(line)
	}
	return false, "it failed without a word"
}

var (
	place = regexp.MustCompile(`^\S+\.go:\d+: ?`)
	frame = regexp.MustCompile(`^(/\S+|\S+\.go):\d+$`)
)

func short(line string) string {
	line = strings.Join(strings.Fields(line), " ")
	if r := []rune(line); len(r) > 200 {
		return string(r[:200]) + " …"
	}
	return strings.ToValidUTF8(line, strconv.Quote("?"))
}

// The limits for one run of a student's tests against one target.
var limits = program.Limits{CPU: 20 * time.Second, Memory: 512 << 20}

const (
	maxOutput = 4 << 20
	maxWait   = 5 * time.Minute // for a test that sleeps, and for systems without limits
)

// confine runs a test program within the limits, and returns what it has printed.
func confine(ctx context.Context, binary string, args ...string) (string, *os.ProcessState, error) {
	limited, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	out := &cappedBuffer{full: cancel}
	cmd := exec.CommandContext(limited, binary, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Dir(binary), out, out
	// A failed test saves its run in the cache folder. These variables name that folder on the three systems.
	cmd.Env = append(os.Environ(), "XDG_CACHE_HOME="+cmd.Dir, "HOME="+cmd.Dir, "LocalAppData="+cmd.Dir)
	if err := limits.Start(cmd); err != nil {
		return "", nil, err
	}
	if err := cmd.Wait(); cmd.ProcessState == nil {
		return "", nil, err
	}
	return out.text.String(), cmd.ProcessState, ctx.Err()
}

// cappedBuffer keeps the first maxOutput bytes, and calls full if more come.
type cappedBuffer struct {
	text bytes.Buffer
	full func()
}

func (b *cappedBuffer) Write(p []byte) (int, error) {
	if b.text.Len()+len(p) > maxOutput {
		b.full()
		return len(p), nil
	}
	return b.text.Write(p)
}

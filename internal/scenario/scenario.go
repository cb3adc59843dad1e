// Package scenario plays the stories in docs/stories. A story is a small text file, and the
// test of one rule of Raft.
//
// There are two types here. A [Story] is a parsed file: a list of statements. [Story.Play] lets
// a world run them: a cluster in which nothing happens unless a line says so. A line can let a
// server time out, deliver or lose messages, or crash a server. A line with a question mark
// says what must be true. After each step of a server, all invariants of internal/invariant are
// checked, too. docs/stories/README.md describes the language.
//
// Package raft and the parts of the tutorial play the same stories; see [RunAll].
//
//	scenario.go       Story, Play, RunAll
//	parse.go          lines become statements
//	world.go          the servers
//	loop.go           what happens when a server gets an event
//	network.go disk.go state_machine.go
//	reads.go requests.go   reads; changes of the members, transfers, refusals
//	assert.go         lines with a question mark
//	trace.go          a story as a trace, for the page
package scenario

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/internal/bugs"
	"raftkv/internal/core"
	"raftkv/internal/invariant"
	"raftkv/internal/userfile"
)

// Stages are the implementations, in the order of the tutorial. A story's "from:" names the
// first one that it works for.
var Stages = []string{"part1", "part2", "part3", "part6", "part7", "part8", "raft"}

// Story is one file.
type Story struct {
	File  string // for errors
	Title string // what the story shows: the comment at its top

	Rules    []string // rules of docs/figure2.md that it proves, such as AE-3
	Pitfalls []string // known mistakes that it finds, such as LM-02
	Paper    string   // the section of the paper
	From     string   // one of Stages

	settings   settings
	statements []statement
}

// statement is one line of a story.
type statement struct {
	line int
	text string
	do   func(*world) error

	above, beside string // its comments
	cuts, heals   []link // for the trace
}

// Play runs the story on servers made by newCore. If a line fails, the error names the line,
// what was expected and what happened, and ends with the last steps. If a core panics, the line
// has failed.
//
// volatile is for cores without a disk; see [invariant.Checker].
func (s *Story) Play(newCore core.New, volatile bool) error {
	w := newWorld(newCore, s.settings, volatile)
	for _, st := range s.statements {
		if err := w.perform(st); err != nil {
			return fmt.Errorf("%s:%d: %s\n\t%w\n%s", s.File, st.line, st.text, err, w.lastSteps(12))
		}
	}
	return nil
}

// RunAll plays the stories for a stage, each as a subtest. These are the files in docs/stories
// whose "from:" is this stage or an earlier one.
func RunAll(t *testing.T, newCore core.New, stage string) {
	t.Helper()
	at := slices.Index(Stages, stage)
	if at < 0 {
		t.Fatalf("no stage %q; there are %v", stage, Stages)
	}
	files, err := userfile.Glob(folder(t), "*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no stories in %s (%v)", folder(t), err)
	}
	ran := 0
	for _, file := range files {
		story := read(t, file)
		if slices.Index(Stages, story.From) > at {
			continue
		}
		ran++
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			run(t, newCore, file, at < slices.Index(Stages, "part3"))
		})
	}
	if ran == 0 {
		t.Fatalf("no story begins at or before %s", stage)
	}
}

func run(t testing.TB, newCore core.New, file string, volatile bool) {
	t.Helper()
	if err := read(t, file).Play(newCore, volatile); err != nil {
		t.Fatal(err)
	}
}

func read(t testing.TB, file string) *Story {
	t.Helper()
	text, err := userfile.ReadText(file)
	if err != nil {
		t.Fatal(err)
	}
	// Readers can open this path from the root of the repository
	story, err := Parse("docs/stories/"+filepath.Base(file), string(text))
	if err != nil {
		t.Fatal(err)
	}
	return story
}

// folder returns docs/stories of the repository that the working directory is in.
func folder(t testing.TB) string {
	t.Helper()
	root, err := bugs.Root(".")
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, "docs", "stories")
}

// PlayStatements runs statements until an invariant is broken. It skips statements that do
// nothing: a timer that does not run, a link without messages. It returns the statements that
// it has run, and the broken invariant, or nil.
//
// head is the beginning of the story, with its cluster. All its lines must work. Package shrink
// uses PlayStatements to write short stories.
func PlayStatements(newCore core.New, head string, statements []string) (played []string, broken *invariant.Violation, err error) {
	p := newParser("retold")
	n := 0
	for line := range strings.Lines(head) {
		n++
		if err := p.parseLine(n, strings.TrimSpace(line)); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", strings.TrimSpace(line), err)
		}
	}
	w := newWorld(newCore, p.story.settings, false)
	for _, st := range p.story.statements {
		if err := w.perform(st); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", st.text, err)
		}
	}
	for _, text := range statements {
		p.story.statements = nil
		if err := p.parseLine(n, text); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", text, err)
		}
		for _, st := range p.story.statements {
			switch err := w.perform(st); {
			case errors.As(err, &broken):
				return append(played, text), broken, nil
			case err == nil:
				played = append(played, text)
			}
		}
	}
	return played, nil, nil
}

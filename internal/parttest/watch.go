package parttest

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A step takes microseconds. The watchdog gives up on a step after it has woken up patience times. It
// counts instead of reading the clock, so a debugger or a busy machine delays the watchdog, too.
const (
	nap      = 20 * time.Millisecond
	patience = 150
)

var (
	running atomic.Bool
	watches sync.Map // the keys are of type *Watch
)

// Running reports whether [Main] runs the tests.
func Running() bool { return running.Load() }

// Watch shows the steps of one cluster to the watchdog of [Main]. The zero value is not watched.
type Watch struct {
	steps   atomic.Uint64 // odd during a step
	explain func(where string) string

	seen, naps uint64 // only the watchdog uses these
}

// Start begins to watch. If a step does not end, the watchdog prints what explain returns, and ends
// the program, because Go cannot stop a goroutine.
func (w *Watch) Start(explain func(where string) string) (stop func()) {
	w.explain = explain
	watches.Store(w, true)
	return func() { watches.Delete(w) }
}

// Toggle marks the beginning of a step, or its end.
func (w *Watch) Toggle() { w.steps.Add(1) }

func startWatchdog() (stop func()) {
	running.Store(true)
	go func() {
		for ticker := time.NewTicker(nap); running.Load(); <-ticker.C {
			for w := range watches.Range {
				w.(*Watch).look()
			}
		}
	}()
	return func() { running.Store(false) }
}

func (w *Watch) look() {
	if steps := w.steps.Load(); steps != w.seen || steps%2 == 0 {
		w.seen, w.naps = steps, 0
		return
	}
	if w.naps++; w.naps < patience {
		return
	}
	stacks, where := make([]byte, 1<<20), ""
	for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(stack, "rafttest.(*Cluster).step") {
			where = Line(stack)
		}
	}
	fmt.Println(w.explain(where))
	os.Exit(1)
}

// Line returns the innermost call in the stack of a goroutine that is neither Go's own code nor an
// assertion, as in "election.go:42, in startElection". If the goroutine panics, Line begins at the
// panic. It returns "" if there is no such call.
func Line(stack string) string {
	if i := strings.LastIndex(stack, "\npanic("); i >= 0 {
		stack = stack[i:]
	}
	lines := strings.Split(stack, "\n")
	for i := 1; i+1 < len(lines); i += 2 { // a call has two lines: its function, and its file
		function := lines[i][:max(strings.LastIndex(lines[i], "("), 0)]
		file, _, _ := strings.Cut(strings.TrimSpace(lines[i+1]), " +0x")
		name := function[strings.LastIndex(function, ".")+1:]
		if function != "panic" && name != "assertf" && !standard(function) {
			return filepath.Base(file) + ", in " + name
		}
	}
	return ""
}

// standard reports whether a function belongs to one of the packages of Go in which a step can end.
func standard(function string) bool {
	first := function[:max(strings.IndexAny(function, "./"), 0)]
	return strings.Contains(" runtime internal sync slices maps sort strings bytes reflect encoding fmt ", " "+first+" ")
}

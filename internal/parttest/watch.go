package parttest

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A step takes microseconds. The watchdog gives up on a step after it has woken up patience times. It
// counts instead of reading the clock, so a busy machine delays the watchdog, too.
const (
	nap      = 20 * time.Millisecond
	patience = 150

	// A loop that appends can take gigabytes in that time. So the watchdog has less patience if the heap
	// is far larger than the tests need.
	shortPatience, largeHeap = 25, 512 << 20
)

// watches has the clusters that exist. Its keys are of type *Watch.
var watches sync.Map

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

// ForDebugger reports whether this program was built for a debugger, that is, with -gcflags=-N. Such a program
// needs no watchdog: a step lasts as long as its user likes, and the debugger shows where a loop is.
func ForDebugger() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, turnsOptimizerOff)
}

func turnsOptimizerOff(s debug.BuildSetting) bool {
	words := strings.Fields(strings.ReplaceAll(s.Value, "=", " ")) // as in "all=-N -l"
	return s.Key == "-gcflags" && slices.Contains(words, "-N")
}

func startWatchdog() (stop func()) {
	var stopped atomic.Bool
	go func() {
		for !stopped.Load() {
			paused := Nap(nap)
			for w := range watches.Range {
				w.(*Watch).look(paused)
			}
		}
	}()
	return func() { stopped.Store(true) }
}

// outputs are read once, because an example replaces os.Stdout while the watchdog runs.
var outputs = []*os.File{os.Stdout, os.Stderr}

// Nap sleeps, and then waits until no goroutine is blocked in a print. It reports whether this has taken
// a second longer than planned. Then a debugger or the reader of the output, such as a pager, has paused
// the program, and a step that has not ended is not to blame.
func Nap(span time.Duration) (paused bool) {
	begin := time.Now()
	time.Sleep(span)
	// A print holds a lock until its bytes are written. These calls take the same locks, and write nothing.
	for _, file := range outputs {
		if raw, err := file.SyscallConn(); err == nil {
			_ = raw.Write(func(uintptr) bool { return true }) // a closed file blocks no print
		}
	}
	print("")
	return time.Since(begin) > span+time.Second
}

// AfterAwake is like [time.AfterFunc], but it counts naps, as the watchdog does. So a pause of this process or of
// the machine uses up only a sixtieth of the limit, however long it lasts. stop reports whether it has prevented the call.
func AfterAwake(limit time.Duration, expire func()) (stop func() bool) {
	const naps = 60
	var over atomic.Bool
	first := time.AfterFunc(limit/naps, func() {
		for n := 1; n < naps && !over.Load(); n++ {
			time.Sleep(limit / naps)
		}
		if !over.Swap(true) {
			expire()
		}
	})
	return func() bool {
		first.Stop()
		return !over.Swap(true)
	}
}

func (w *Watch) look(paused bool) {
	if steps := w.steps.Load(); steps != w.seen || steps%2 == 0 {
		w.seen, w.naps = steps, 0
		return
	}
	if paused {
		return // the count stays, because an endless loop that fills the memory causes pauses, too
	}
	if w.naps++; w.naps < shortPatience || w.naps < patience && heapSize() < largeHeap {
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

func heapSize() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

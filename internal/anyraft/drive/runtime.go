package drive

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"time"
)

// A seed cannot fix the order in which the goroutines of a server run. But with one processor, Go's
// scheduler chooses the same order each time, unless an unrelated goroutine wakes up during a step. So
// the garbage collector normally runs only between steps, and the watchdog, which detects a step that
// never ends, wakes up only if a step takes long. What remains random is select, the order of maps and
// of simultaneous timers, and preemption on a busy machine.

const (
	watchdogDelay = time.Second // how long after the start of the latest step the watchdog wakes up
	minGarbage    = 16 << 20    // how many bytes of garbage justify a collection
	stepMemory    = 256 << 20   // bytes that can be allocated before a collection interrupts a step
)

// quietRuntime must be called before the first step.
func (p *process) quietRuntime() {
	runtime.GOMAXPROCS(1) // one server runs at a time anyway
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(stepMemory)
	p.watchdog = time.AfterFunc(watchdogDelay, p.watch)
}

// endStep runs after each step, while all servers wait.
func (p *process) endStep() {
	if p.steps.Add(1)%256 != 0 {
		return
	}
	if metric("/memory/classes/heap/objects:bytes") > 2*metric("/gc/heap/live:bytes")+minGarbage {
		runtime.GC()
	}
	debug.SetMemoryLimit(metric("/memory/classes/total:bytes") + stepMemory)
}

func metric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64()) //nolint:gosec // a size of memory fits
}

// watch ends the process if the current step does not end. It counts its own wake-ups instead of
// the time, so a busy machine does not trigger it.
func (p *process) watch() {
	const every, wakeUps = 50 * time.Millisecond, 50
	step, l := p.steps.Load(), p.running.Load()
	for range wakeUps {
		if time.Sleep(every); l == nil || p.steps.Load() != step {
			return
		}
	}
	p.result.Rule, p.result.Limit, p.result.Goroutines = "Virtual time stands still", true, l.goroutines()
	p.result.Text = fmt.Sprintf("a goroutine of %v never waits, or waits for something outside of its server. "+
		"If it is a loop without an end, that is a bug. If it polls, let it sleep for a millisecond", l.server)
	p.exit()
}

// goroutines returns the stacks of the goroutines that the server has started since its latest start.
// They are recognised by the number of their synctest bubble.
func (l *life) goroutines() string {
	all := make([]byte, 64<<20)
	var stacks []string
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if bubbleOf(stack) == l.bubble {
			stacks = append(stacks, stack)
		}
	}
	return strings.Join(stacks, "\n\n")
}

// bubbleOf returns the number in "goroutine 7 [running, synctest bubble 3]:". The goroutine's labels can
// follow the brackets. This package is compiled without the rest of raftkv, so it cannot use parttest.Header.
func bubbleOf(stack string) string {
	head, _, _ := strings.Cut(stack, "]")
	_, number, _ := strings.Cut(head, "synctest bubble ")
	return number
}

package program

import (
	"fmt"
	"io"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"raftkv/internal/parttest"
)

// A process in an endless loop is killed at its limit, and cannot say anything then. So a watchdog in the
// process tells the test in advance where a slow step is. If the step ends after all, the test ignores that.

// stuckPrefix begins a line of the standard output that is not an answer, but the place of a slow step.
const stuckPrefix = "rafttest: this step is in "

// stuckSeparator follows that place if the step is blocked. The rest of the line says what it is waiting for.
const stuckSeparator = "\t"

// watchdog watches the steps of [Loop].
type watchdog struct {
	edges atomic.Int64  // counts the beginnings and ends of steps, so it is odd during a step
	wake  chan struct{} // has a value if a step has begun; closed at the end of the input
}

func startWatchdog(out io.Writer) *watchdog {
	w := &watchdog{wake: make(chan struct{}, 1)}
	go func() {
		// The watchdog waits for a channel and not for a ticker, because Go reports a deadlock only if
		// no timer is running.
		for range w.wake {
			edge := w.edges.Load()
			time.Sleep(100 * time.Millisecond)
			w.report(out, func() bool { return edge%2 == 1 && w.edges.Load() == edge })
		}
	}()
	return w
}

func (w *watchdog) beginStep() {
	w.edges.Add(1)
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

func (w *watchdog) endStep() { w.edges.Add(1) }

// report samples the stacks until the step ends or blocks. The calls that all samples share end in the
// function that has the loop. Each report has twice as many samples as the one before.
func (w *watchdog) report(out io.Writer, inStep func() bool) {
	for samples := 1; inStep(); samples *= 2 {
		buffer := make([]byte, 256<<10)
		var shared []parttest.Call
		for i := 0; i < samples && inStep(); i++ {
			_, others, _ := strings.Cut(string(buffer[:runtime.Stack(buffer, true)]), "\n\n")
			calls, waiting, running := stuckCalls(others)
			if !running {
				fmt.Fprintln(out, stuckPrefix+describeCalls(calls)+stuckSeparator+waiting)
				return
			}
			shared = sharedCalls(shared, calls)
			time.Sleep(2 * time.Millisecond)
		}
		if inStep() {
			fmt.Fprintln(out, stuckPrefix+describeCalls(shared))
		}
	}
}

var (
	blockedState = parttest.Pattern(`^(chan |coroutine|select|sync\.)`)
	harnessCall  = parttest.Pattern(`^raftkv/(internal/|rafttest(/program|/part\d)?\.)`)
	labProgram   = parttest.Pattern(`/internal/labs/part\d/program/`)
)

// stuckCalls returns the calls of the code under test in the stacks that Go prints, the outermost first.
// It prefers a goroutine that is not blocked, and reports whether there is such a goroutine. If there is none,
// waiting says what the innermost call is waiting for.
func stuckCalls(stacks string) (calls []parttest.Call, waiting string, running bool) {
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		own := slices.DeleteFunc(parttest.Calls(stack), func(c parttest.Call) bool { return harnessCall().MatchString(c.Function) })
		slices.Reverse(own)
		if state, _ := parttest.Header(stack); len(own) > 0 && !blockedState().MatchString(state) {
			return own, "", true
		}
		// In a deadlock, the main goroutine can wait for another goroutine that has the faulty call.
		if len(calls) == 0 || len(own) > 0 && strings.HasPrefix(calls[len(calls)-1].Function, "main.") {
			calls, waiting = own, describeWait(stack)
		}
	}
	return calls, waiting, false
}

// describeWait says what a blocked goroutine is waiting for, and asks about the likely causes. The result follows the
// word "waiting". It is "" if the goroutine's state is unknown.
func describeWait(stack string) string {
	state, _ := parttest.Header(stack)
	isNil := strings.Contains(stack, state+" (nil chan)")
	switch {
	case state == "chan send" && isNil:
		return "to send on a nil channel. Was the channel never created with make?"
	case state == "chan send":
		return "to send on a channel. Is the channel unbuffered, or is it full because of an earlier send?"
	case state == "chan receive" && isNil:
		return "to receive from a nil channel. Was the channel never created with make?"
	case state == "chan receive":
		return "to receive from a channel. Can the code that sends on it run before this call returns?"
	case state == "select":
		return "in a select that has no ready case."
	case strings.HasSuffix(state, "Lock"):
		return "for a lock. Does it already hold the lock, or did an earlier call forget to unlock it?"
	case strings.HasPrefix(state, "sync."):
		return "in " + state + ". Can the code that ends the wait run before this call returns?"
	}
	return ""
}

// sharedCalls returns the calls with which two stacks begin, or b if a is empty. If the stacks are at
// different lines of the last function, it keeps the earlier line, which is nearer to the loop's condition.
func sharedCalls(a, b []parttest.Call) []parttest.Call {
	if len(a) == 0 {
		return b
	}
	for i := range a {
		switch {
		case i == len(b) || a[i].Function != b[i].Function:
			return a[:i]
		case a[i].Line != b[i].Line:
			a[i].Line = min(a[i].Line, b[i].Line)
			return a[:i+1]
		}
	}
	return a
}

// describeCalls names the innermost call and its caller. It leaves out the main package of a lab's program, because
// students do not have its files.
func describeCalls(calls []parttest.Call) string {
	calls = slices.DeleteFunc(slices.Clone(calls), func(c parttest.Call) bool { return labProgram().MatchString(c.File) })
	var places []string
	for _, c := range slices.Backward(calls[max(len(calls)-2, 0):]) {
		_, name, _ := strings.Cut(path.Base(parttest.WithoutClosures(c.Function)), ".")
		if _, method, ok := strings.Cut(name, ")."); ok {
			name = method
		}
		places = append(places, fmt.Sprintf("%s (%s/%s:%d)", name, path.Base(path.Dir(c.File)), path.Base(c.File), c.Line))
	}
	return strings.Join(places, ", called by ")
}

package kvtest

import (
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// How many checks in a row must find that virtual time stands still.
var (
	stallChecks = 5  // with all goroutines blocked: the watchdog ends the test
	busyChecks  = 30 // otherwise: it prints a hint, because the goroutines can be doing useful work
)

var checkInterval = time.Second

const stallText = `kvtest: virtual time has stopped in %s.
It advances only while all goroutines wait for timers, channels or WaitGroups that were made inside the
test function. The goroutines below wait for something else, such as a mutex or a real socket.
Do not hold a mutex during a call to the store, and connect with Cluster.ClientOption or Cluster.Transport.
Or use kvtest.Start with Cluster.StartChaos, which run in real time.

%s

%s`

const busyText = `kvtest: virtual time does not advance in %s, because a goroutine is always running.
If that is not a long computation, look for a loop that retries with a context that has ended, or with a closed client.

%s
%s
`

// watchdog explains why virtual time has stopped. Without it, the test would hang silently until the
// timeout of go test. Its goroutine runs outside the synctest bubble, in real time.
type watchdog struct {
	done    chan struct{}
	running sync.WaitGroup
	ticks   atomic.Int64 // grows while virtual time passes
	cluster atomic.Pointer[Cluster]
	bubble  string // the bubble's name in stack traces; set before cluster
}

func startWatchdog() *watchdog {
	w := &watchdog{done: make(chan struct{})}
	w.running.Go(w.run)
	return w
}

func (w *watchdog) stop() {
	close(w.done)
	w.running.Wait()
}

// watch must be called inside the bubble.
func (w *watchdog) watch(c *Cluster) {
	w.bubble = bubbleName.FindString(stateOf(string(debug.Stack())))
	w.cluster.Store(c)
	ended := make(chan struct{})
	c.t.Cleanup(func() { close(ended) })
	go func() {
		for tick := time.Tick(100 * time.Millisecond); ; w.ticks.Add(1) {
			select {
			case <-tick:
			case <-ended:
				return
			}
		}
	}()
}

func (w *watchdog) run() {
	check := time.NewTicker(checkInterval)
	defer check.Stop()
	var before int64
	for still, stalls := 0, 0; ; {
		select {
		case <-check.C:
		case <-w.done:
			return
		}
		c, ticks := w.cluster.Load(), w.ticks.Load()
		if c == nil || ticks != before {
			before, still, stalls = ticks, 0, 0
			continue
		}
		if still++; still == busyChecks {
			fmt.Fprintf(os.Stderr, busyText, c.t.Name(), programLines(w.bubble), c.report())
		}
		if blocked := w.blockers(); len(blocked) == 0 {
			stalls = 0
		} else if stalls++; stalls == stallChecks {
			// Nothing can end the blocked goroutines, so the test cannot fail in the usual way.
			panic(fmt.Sprintf(stallText, c.t.Name(), strings.Join(blocked, "\n\n"), c.report()))
		}
	}
}

// busy matches the state of a goroutine that computes, or waits for a processor or the garbage collector.
var busy = regexp.MustCompile(`^(running|runnable|preempted|copystack|GC |garbage )`)

// blockers returns the stacks of the goroutines that keep virtual time from advancing. If a goroutine of
// the bubble is busy, it returns none: a long computation or a slow machine is not a stall.
func (w *watchdog) blockers() (blocked []string) {
	for _, stack := range stacks(w.bubble) {
		switch state := stateOf(stack); {
		case strings.Contains(state, "(durable)"):
		case busy.MatchString(state):
			return nil
		default:
			blocked = append(blocked, stack)
		}
	}
	return blocked
}

package drive

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"
)

// In virtual time, a handler runs until it blocks, and no message arrives meanwhile. So an entry is
// never applied between a handler's call of Start and its next statement, although that happens on a
// real machine. The stories (test scenarios) in this file make that race possible: they pause a
// handler at a lock operation.
//
// A real scheduler can pause any goroutine anywhere, so a pause cannot make a correct service return a
// wrong result. It could make the service too slow, however. So pauses are short, each request causes
// at most one pause, and a goroutine that holds a lock is never paused. A story also stops pausing
// before it requires a call to return. A pause is never a failure itself: the usual rules decide
// whether a clerk (a client) has seen any harm.

// A pause is long enough for an entry to be committed, and far shorter than an election timeout.
const (
	shortestPause = 25 * time.Millisecond
	longestPause  = 50 * time.Millisecond
)

// AnswerLimit is how long a handler can take to answer after its entry is applied.
const AnswerLimit = time.Second

// Pauser pauses goroutines of a service. The generated code installs it as locks.Observer. This
// package cannot do that itself, because package locks has a different import path in the compiled
// copy. The methods of Pauser run in the goroutines of the tested code.
type Pauser struct{}

// pauses is the state of [Pauser]. Goroutines are identified by the number in their stack trace.
var pauses struct {
	sync.Mutex
	cluster  *cluster        // nil in a story without pauses
	held     map[string]int  // by goroutine: how many locks it holds
	handlers map[string]bool // the goroutines that handle a request of a clerk
	allowed  map[*life]bool  // by running server: whether a request has arrived since its last pause
	stack    [8 << 10]byte
}

// preparePauses must run before the servers start, so that every lock is counted.
func (c *cluster) preparePauses(story Story) {
	pauses.cluster = nil
	if story.pauses {
		pauses.cluster, pauses.held, pauses.handlers, pauses.allowed = c, map[string]int{}, map[string]bool{}, map[*life]bool{}
	}
}

// currentGoroutine returns the caller's number and stack. The caller must hold the lock of pauses.
func currentGoroutine() (id, stack string) {
	stack = string(pauses.stack[:runtime.Stack(pauses.stack[:], false)])
	id, _, _ = strings.Cut(strings.TrimPrefix(stack, "goroutine "), " ")
	return strings.Clone(id), stack
}

// allowPause marks the calling goroutine as the handler of a clerk's request, and allows one pause in
// this server.
func (l *life) allowPause() {
	if pauses.cluster == nil {
		return
	}
	pauses.Lock()
	defer pauses.Unlock()
	id, _ := currentGoroutine()
	pauses.handlers[id], pauses.allowed[l] = true, true
}

// Locking is called before a goroutine takes a lock. If wait is false, the goroutine has already
// taken the lock with TryLock.
func (Pauser) Locking(wait bool) { observeLock(+1, wait) }

// Unlocked is called after a goroutine has released a lock.
func (Pauser) Unlocked() { observeLock(-1, true) }

func observeLock(change int, canPause bool) {
	c := pauses.cluster
	if c == nil {
		return
	}
	pauses.Lock()
	id, stack := currentGoroutine()
	before := pauses.held[id]
	after := max(0, before+change) // one goroutine can release the lock of another
	pauses.held[id] = after
	l, inStart := c.running.Load(), strings.Contains(stack, ")."+c.parts.submitMethod()+"(")
	// Some services call Start in another goroutine than the handler's.
	canPause = canPause && min(before, after) == 0 && c.service.pausing && pauses.allowed[l] && (pauses.handlers[id] || inStart)
	oneIn := 8
	if inStart && change < 0 { // the most likely place for a race
		oneIn = 2
	}
	var span time.Duration
	if canPause && c.rng.IntN(oneIn) == 0 {
		span, pauses.allowed[l] = shortestPause+c.randomDuration(longestPause-shortestPause), false
	}
	pauses.Unlock()
	if span > 0 {
		l.pause(span.Round(time.Millisecond), change > 0)
	}
}

func (l *life) pause(span time.Duration, locking bool) {
	when := "after it unlocks"
	if locking {
		when = "before it locks"
	}
	where := callersInTestedCode()
	l.tell(func() {
		l.server.c.service.paused = true
		l.server.c.notef("%v pauses a goroutine for %v %s at %s", l.server, span, when, where)
	})
	l.paused.Add(1)
	time.Sleep(span)
	l.paused.Add(-1)
}

// callersInTestedCode returns the innermost lines of the tested code on the caller's stack.
func callersInTestedCode() string {
	const most = 3
	callers := make([]uintptr, 32)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	var lines []string
	for more := true; more && len(lines) < most; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.Contains(frame.File, "/copy/") && !strings.Contains(frame.File, "/kit/drive/") {
			lines = append(lines, fmt.Sprintf("%s:%d", filepath.Base(frame.File), frame.Line))
		}
	}
	return strings.Join(lines, ", called from ")
}

// pauseHint returns advice to append to the failure message of a call that never returns. It returns
// "" if a pause cannot be the cause.
func pauseHint(call *Call) string {
	if pauses.cluster == nil || len(call.Entries) == 0 && call.Method != Get {
		return ""
	}
	return ". This story pauses handlers, so an entry can be applied before its handler waits for it; " +
		"check that one lock is held from the call of " + pauses.cluster.parts.submitMethod() + " until the handler has registered"
}

// playPauses makes calls while handlers are paused. It causes no other fault, because a change of
// leader could wake a handler that has missed its entry, and so hide the bug.
func playPauses(c *cluster) bool {
	_, a, b := c.beginService()
	c.service.watchesHandlers = c.parts.Posts != nil
	for round := range 12 {
		clerks := []*clerk{a, b}[:1+round%2]
		c.service.pausing = true
		for _, k := range clerks {
			c.pass(c.randomDuration(2 * moment)) // some Rafts send entries only with their heartbeats
			k.begin([]Method{Append, Append, Get}[c.rng.IntN(3)], "x")
		}
		c.until(4*moment, func() bool { return a.idle() && b.idle() })
		c.service.pausing = false
		a.wait()
		b.wait()
	}
	b.do(Get, "x")
	if c.service.watchesHandlers {
		c.pass(AnswerLimit)
	}
	return c.service.paused
}

func playChaosWithPauses(c *cluster) bool {
	c.serviceChaos(func(*clerk) { c.service.pausing = true })
	return c.service.paused
}

package bubble

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/internal/parttest"
	"raftkv/rafttest"
)

// patience is how much real time a step can take before the test fails. A step usually takes
// microseconds.
var patience = time.Minute

// live runs the server's synctest bubble, an isolated group of goroutines with a fake clock. The
// bubble executes the functions that are sent to s.do.
func (s *Server) live(t *testing.T) {
	defer close(s.gone)
	// A panic in a goroutine of the Raft cannot be recovered, so its stack trace is all that the user sees.
	// The goroutine inherits these labels. The name of the test has the story and the seed.
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("test", t.Name(), "server", fmt.Sprint(s.ID))))
	defer func() {
		// Package synctest panics if goroutines are still blocked when the bubble ends. A Raft is
		// allowed to leave such goroutines, so that panic is ignored. Package synctest also panics if a
		// step blocks for ever, and the method [Server.inside] reports that as a failure.
		if broken := recover(); broken != nil && !strings.HasPrefix(fmt.Sprint(broken), "deadlock: ") {
			panic(broken)
		}
	}()
	synctest.Test(t, func(*testing.T) {
		_, number := parttest.Header(string(debug.Stack()))
		s.bubble.Store(number)
		for f := range s.do {
			f()
		}
	})
}

// inside runs f in the bubble, and waits until all goroutines there are blocked. If that never happens,
// or if the Raft has panicked, inside panics with a [rafttest.Failure].
func (s *Server) inside(f func()) {
	done := make(chan struct{})
	s.do <- func() {
		defer close(done)
		defer s.catch()
		f()
		synctest.Wait()
	}
	s.await(done)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.panicked != "" {
		s.stuck = true
		panic(rafttest.Failure(s.panicked))
	}
}

// await waits until a step closes done.
func (s *Server) await(done <-chan struct{}) {
	// It counts short waits, so that a pause in a debugger or behind a pager uses up only one of them.
	const waits = 60
	ticker := time.NewTicker(patience / waits)
	defer ticker.Stop()
	for n := 0; n < waits || parttest.ForDebugger(); n++ {
		select {
		case <-done:
			return
		case <-s.gone:
			s.fail("hangs: all its goroutines wait for each other")
		case <-ticker.C:
			parttest.Nap(0)
		}
	}
	s.fail("does not come to rest, so virtual time stands still. That is a limit of package bubble if a goroutine " +
		"polls, or waits for a lock whose holder sleeps or calls. It is a bug if it is a deadlock or a loop without an end")
}

// catch turns a panic into a failure of the present step.
func (s *Server) catch() {
	if broken := recover(); broken != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.panicked = fmt.Sprintf("has panicked: %v\n\n%s", broken, debug.Stack())
	}
}

// fail marks the server as stuck, and panics with a failure that shows the stacks of its goroutines.
func (s *Server) fail(why string) {
	s.stuck = true
	all := make([]byte, 16<<20)
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if _, number := parttest.Header(stack); number == s.bubble.Load() {
			why += "\n\n" + stack
		}
	}
	panic(rafttest.Failure(why))
}

// end stops the server and its bubble.
func (s *Server) end(t *testing.T) {
	if s.stuck {
		return
	}
	defer func() {
		if broken := recover(); broken != nil {
			t.Errorf("in Stop, server %d %v", s.ID, broken)
		}
	}()
	s.inside(func() {
		go s.raft.Stop() // in its own goroutine, because Stop can wait for goroutines that never end
		// Goroutines that wait for a timer must wake to see that the server has stopped. In the
		// bubble, Sleep only moves the virtual clock.
		time.Sleep(time.Minute)
	})
	close(s.do)
	<-s.gone
}

package rafttest

import (
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"raftkv/internal/parttest"
)

// This file explains the failures that break no rule in a step: a server panics, never finishes, or
// makes no progress.

// failPanic fails the test for a server that has panicked. The panic must still be on the stack.
func (c *Cluster) failPanic(s *Server, broken any) {
	c.t.Helper()
	v := parttest.Verdict{Unfinished: true}
	switch broken := broken.(type) {
	case Failure:
		v.Problem = fmt.Sprintf("%v %s", s, broken)
	case parttest.Harm:
		v = broken.Of(s.String())
	default:
		v.Problem = fmt.Sprintf("%v has panicked: %v\nThe panic is at %s.", s, parttest.Signed(fmt.Sprint(broken)), parttest.Line(string(debug.Stack())))
	}
	c.end(v)
}

// failLiveness fails the test after a wait. If the cluster is stuck because it has lost a committed
// entry, failLiveness names that cause instead.
func (c *Cluster) failLiveness(s stall, limit string) {
	c.t.Helper()
	for i := 1; c.check.committed[i].by != nil && !c.forgets; i++ {
		e := c.check.committed[i]
		if !slices.ContainsFunc(c.servers, func(s *Server) bool { return i <= len(s.log()) && s.log()[i-1].Term == e.Term }) {
			if !slices.ContainsFunc(c.servers, func(s *Server) bool { return s.life > 1 }) {
				c.failHarm(broke("Committed stays committed", "entry %d (%s, term %d) was committed, but no server has it in its log", i, e.describe(), e.Term).
					want("a majority keeps the entry"))
			}
			c.failHarm(broke("Durability", "entry %d (%s, term %d) was committed, but after a restart no server has it. "+
				"A server must save an entry before it confirms or counts the entry, and load it at its start",
				i, e.describe(), e.Term).
				want("the entry survives the restart"))
		}
	}
	c.failRule(s.violation(limit))
}

// mostSaves limits the saves of one step. A step of a correct server needs two or three.
const mostSaves = 1000

// A Raft that schedules more than stormEvents in stormWindow would keep its test busy for minutes. A test
// can cause many messages by itself, so each of its commands raises that limit by inputEvents for each
// server. With [Strict] it does not, and one wait can have only waitEvents, unless functions started by Go are running.
const (
	stormEvents = 20_000
	stormWindow = 100 * time.Millisecond
	inputEvents = 100
	waitEvents  = 50_000
)

// checkStorm fails the test of a Raft whose messages multiply.
func (c *Cluster) checkStorm() {
	limit := stormEvents
	if !c.strict || len(c.tasks) > 0 {
		limit += inputEvents * len(c.servers) * (c.inputs + len(c.servers))
	}
	if c.Now() > c.window.At+stormWindow {
		c.window = Waiting{At: c.Now(), Number: c.serial}
	} else if c.serial > c.window.Number+limit {
		c.t.Helper()
		c.failRule(broke("Termination", "the servers have sent more than %d messages in %v of virtual time. Does each reply cause a new request?",
			limit, stormWindow).
			want("the servers fall quiet between heartbeats"))
	}
}

// explainStuck is the report about a step that never ends. The watchdog of a part's tests prints it.
func (c *Cluster) explainStuck(where string) string {
	c.failure = fmt.Sprintf("Termination: %v does not finish its step. It loops or waits for a lock at %s", c.trace.latest().server, where)
	text := fmt.Sprintf("--- FAIL: %s\n%s", c.t.Name(), c.explain())
	if t, ok := c.t.(finishingTB); ok {
		text += c.recording.picture(t)
	}
	return text
}

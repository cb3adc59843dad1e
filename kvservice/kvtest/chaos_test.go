package kvtest

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// faultBeginsAtOnce starts the random faults, and reports whether one begins before a write could be answered.
func faultBeginsAtOnce(c *Cluster) bool {
	c.journal.mu.Lock()
	before := len(c.journal.events)
	c.journal.mu.Unlock()
	c.StartChaos()
	time.Sleep(10 * time.Microsecond) // of virtual time
	c.journal.mu.Lock()
	defer c.journal.mu.Unlock()
	return slices.ContainsFunc(c.journal.events[before:], func(e event) bool { return e.fault != "" })
}

func TestHalfOfTheSeedsBeginEachStartChaosWithAFault(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		run(t, t.Name(), seed, func(text string) { panic(text) }, func(t *testing.T, c *Cluster) {
			planned := newPlan(seed)
			require.Equal(t, planned.next().pause.time == time.Microsecond, faultBeginsAtOnce(c), "the first step of seed %d", seed)
			c.StopChaos()
			for range 2 {
				planned.next()
				require.Equal(t, seed%2 == 0, faultBeginsAtOnce(c), "a later step of seed %d", seed)
				c.StopChaos()
			}
			require.Equal(t, planned.next(), c.chaos.plan.next(), "the rest of seed %d's plan", seed)
		})
	}
}

//go:build long

package kvtest

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyFiftyCallsOfStartChaosSkipTheirPause(t *testing.T) {
	run(t, t.Name(), 2, func(text string) { panic(text) }, func(t *testing.T, c *Cluster) {
		planned := newPlan(2)
		for call := range 60 { // call 0 takes the plan's first step, which has no pause with this seed
			waitsForWrite := slices.Equal(planned.next().faults, []fault{crashBeforeAnswer})
			require.Equal(t, call <= 50 && !waitsForWrite, faultBeginsAtOnce(c), "call %d", call)
			c.StopChaos()
		}
		require.Equal(t, planned.next(), c.chaos.plan.next(), "the rest of the plan")
	})
}

// Each round is shorter than the limit, but the loop would never end by itself.
func TestOnlyFiftyCallsOfStartChaosRestartTheLimit(t *testing.T) {
	defer func(before time.Duration) { longestRun = before }(longestRun)
	longestRun = 30 * time.Second
	for seed, lastRestart := range map[uint64]int{1: 0, 2: 50} { // an odd seed skips no pause
		overdue := make(chan time.Time, 100)
		run(t, t.Name(), seed, func(string) { overdue <- time.Now() }, func(t *testing.T, c *Cluster) {
			var restarted time.Time
			for call := 0; len(overdue) == 0; call++ {
				require.Less(t, call, 100, "seed %d: the endless loop is not reported", seed)
				if call <= lastRestart {
					restarted = time.Now()
				}
				faultBeginsAtOnce(c)
				c.StopChaos()
				time.Sleep(time.Second)
			}
			require.Equal(t, longestRun, (<-overdue).Sub(restarted), "seed %d", seed)
		})
	}
}

func TestStartChaosInACleanupDoesNotRestartTheLimit(t *testing.T) {
	defer func(before time.Duration) { longestRun = before }(longestRun)
	longestRun = 30 * time.Second
	var reports atomic.Int64
	run(t, t.Name(), 2, func(string) { reports.Add(1) }, func(t *testing.T, c *Cluster) {
		faultBeginsAtOnce(c)
		c.StopChaos()
		t.Cleanup(func() {
			c.StartChaos()
			c.StopChaos()
			require.Equal(t, 1, c.chaos.skippedPauses)
			time.Sleep(2 * longestRun)
		})
	})
	require.Zero(t, reports.Load(), "the test returned in time, so it must not be reported as overdue")
}

func TestAnOverdueTestIsReportedOnlyOnce(t *testing.T) {
	defer func(before time.Duration) { longestRun = before }(longestRun)
	longestRun = 30 * time.Second
	var reports atomic.Int64
	run(t, t.Name(), 2, func(string) { reports.Add(1) }, func(t *testing.T, c *Cluster) {
		for range 3 {
			faultBeginsAtOnce(c)
			c.StopChaos()
			time.Sleep(2 * longestRun)
		}
	})
	require.EqualValues(t, 1, reports.Load())
}

// In real time there is no limit, and so no timer for StartChaos to restart.
func TestSystemStartChaosResumesWithAnEvenSeed(t *testing.T) {
	defer func(before uint64) { *seedFlag = before }(*seedFlag)
	*seedFlag = 2
	c := Start(t)
	c.chaos.plan.next() // the plan has begun, so StartChaos resumes it
	c.StartChaos()
	c.StopChaos()
	require.Equal(t, 1, c.chaos.skippedPauses)
	_, err := c.Client().Put(t.Context(), "x", "1")
	require.NoError(t, err)
}

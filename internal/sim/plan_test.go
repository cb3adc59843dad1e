package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSource(t *testing.T) {
	s := newRNG(1, "test")
	const n = 100_000
	var counts [10]int
	var sum time.Duration
	for range n {
		counts[s.below(10)]++
		d := s.span(time.Second, 3*time.Second)
		require.True(t, time.Second <= d && d < 3*time.Second)
		sum += s.around(time.Second)
	}
	for i, c := range counts {
		assert.InDelta(t, n/10, c, n/100, "of %d", i)
	}
	assert.InDelta(t, 1, (sum / n).Seconds(), 0.02, "the mean of around")
	assert.Equal(t, time.Second, s.span(time.Second, time.Second))
	assert.False(t, s.chance(0))
	assert.True(t, s.chance(1000))
	assert.Equal(t, 1, s.weighted([]int{0, 5, 0}))

	// Seeds, and the streams of one seed, are independent.
	assert.NotEqual(t, newRNG(1, "a").below(1<<30), newRNG(1, "b").below(1<<30))
	assert.NotEqual(t, newRNG(1, "a").below(1<<30), newRNG(2, "a").below(1<<30))
	assert.Equal(t, newRNG(1, "a").below(1<<30), newRNG(1, "a").below(1<<30))
}

// Every seed has a valid plan, and the plans are different enough.
func TestPlans(t *testing.T) {
	sizes := map[int]int{}
	for seed := range uint64(2000) {
		p := drawPlan(Full, seed)
		sizes[p.nodes]++
		require.LessOrEqual(t, p.clients*p.callsPerClient, 16, "more calls at once take too long to judge")
		require.GreaterOrEqual(t, p.keys, 4)
		require.Greater(t, p.heartbeat, time.Duration(0))
		require.Less(t, 2*p.heartbeat, p.electionTimeout)
	}
	for nodes := 1; nodes <= 7; nodes++ {
		require.NotZero(t, sizes[nodes], "no seed has %d servers", nodes)
	}
	require.Greater(t, sizes[3]+sizes[5], 1000, "mostly 3 and 5")
}

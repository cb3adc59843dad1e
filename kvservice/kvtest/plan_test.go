package kvtest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
)

func firstSteps(seed uint64) []step {
	p := newPlan(seed)
	return []step{p.next(), p.next(), p.next()}
}

func TestSeedFixesThePlan(t *testing.T) {
	require.Equal(t, firstSteps(1), firstSteps(1))
	require.NotEqual(t, firstSteps(1), firstSteps(2))
}

func TestTwentyShortRunsMeetEveryFault(t *testing.T) {
	met := map[fault]bool{}
	for seed := range uint64(20) {
		for _, s := range firstSteps(seed + 1) {
			require.LessOrEqual(t, s.length.time, longestFault)
			for _, f := range s.faults {
				met[f] = true
			}
		}
	}
	require.Len(t, met, int(fillDisk)+1)
}

// The hash is that of release 0.6. Users keep the seeds that have found their bugs.
func TestReleasedSeedsKeepTheirPlans(t *testing.T) {
	hash := sha256.New()
	for seed := range uint64(100) {
		p := newPlan(seed + 1)
		for range 20 {
			fmt.Fprintln(hash, p.next())
		}
	}
	require.Equal(t, "748e53df3e5c3291", fmt.Sprintf("%x", hash.Sum(nil)[:8]))
}

func TestKillsDrawNothingFromThePlanOfFaults(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		runs := 0
		c.RunProcess(t.Context(), "p", func(context.Context, *kvclient.KVClient) error {
			if runs++; runs < 3 {
				c.Kill("p")
			}
			return nil
		})
		require.Equal(t, firstSteps(c.seed)[0], c.chaos.plan.next())
	})
}

// Users keep the seeds that have found their bugs. The hash is that of release 0.7.
func TestFirstTenSeedsKeepTheirKills(t *testing.T) {
	hash := sha256.New()
	for seed := range uint64(10) {
		for run := 1; run <= 8; run++ {
			for kills := range run {
				fmt.Fprintln(hash, planKill(seed+1, "p", run, kills))
			}
		}
	}
	require.Equal(t, "3df2e415dc433c97", fmt.Sprintf("%x", hash.Sum(nil)[:8]))
}

func TestTenSeedsKillAroundEachOfTheFirstFiveWrites(t *testing.T) {
	met := map[kill]bool{}
	for seed := range uint64(10) {
		k := planKill(seed+33, "p", 1, 0)
		require.Equal(t, k, planKill(seed+33, "p", 1, 0))
		met[kill{period: period{writes: k.writes}, moment: k.moment}] = true
	}
	for done := range 5 {
		require.True(t, met[kill{period: period{writes: done}, moment: beforeWrite}])
		require.True(t, met[kill{period: period{writes: done + 1}, moment: afterWrite}])
	}
	last := planKill(1, "p", 9, mostKills)
	require.Equal(t, kill{downtime: last.downtime}, last)
}

//go:build long

package kvtest_test

import (
	"context"
	"testing"
	"time"

	"github.com/fortytw2/leaktest"
	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

func TestEveryServerCrashesAndIsCutOff(t *testing.T) {
	t.Cleanup(leaktest.Check(t))
	c := kvtest.Start(t)
	kv := c.Client()
	want := ""
	add := func(word string) {
		want += word
		_, err := kv.Append(t.Context(), "x", word)
		require.NoError(t, err)
	}
	for range 3 {
		dead := c.CrashLeader()
		require.NotEqual(t, dead, c.Leader())
		add("a")
		c.Restart(dead)
		cut := c.Leader()
		c.Cut(cut)
		require.NotEqual(t, cut, c.Leader())
		add("b")
		c.Heal()
	}
	got, err := kv.Get(t.Context(), "x")
	require.NoError(t, err)
	require.Equal(t, want, got.Value)
}

func TestChaosFindsBugsThatNeedACrash(t *testing.T) {
	for name, run := range crashBugs {
		t.Run(name, func(t *testing.T) {
			found := false
			kvtest.Chaos(t, 20, func(t *testing.T, c *kvtest.Cluster) {
				if found {
					t.SkipNow()
				}
				found = run(t, c, false) != nil
			})
			require.True(t, found)
		})
	}
}

// Nearly all the time of this program is its own work between a read and a write.
func TestUsualSeedsKillAProcessDuringItsWork(t *testing.T) {
	for _, work := range []time.Duration{200 * time.Millisecond, 2 * time.Second} {
		interrupted := false
		kvtest.Chaos(t, 20, func(t *testing.T, c *kvtest.Cluster) {
			if interrupted {
				t.SkipNow()
			}
			runs := 0
			c.RunProcess(t.Context(), "p", func(ctx context.Context, kv *kvclient.KVClient) error {
				runs++
				if _, err := kv.Get(ctx, "job"); err != nil {
					return err
				}
				select {
				case <-time.After(work):
				case <-ctx.Done():
					interrupted = interrupted || runs == 1
					return ctx.Err()
				}
				_, err := kv.Delete(ctx, "job")
				return err
			})
		})
		require.True(t, interrupted, "no seed has killed the first run during %v of work", work)
	}
}

//go:build long

package rafttest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/lincheck"
	"raftkv/rafttest/part4"
	"raftkv/rafttest/part5"
	"raftkv/rafttest/part7"
)

// startAppends starts 30 clients, each of which appends 100 bytes to x 30 times.
func startAppends(c *rafttest.KV) {
	for i := range 30 {
		c.Go(func() {
			client := c.Client()
			for range 30 {
				client.Append("x", fmt.Sprintf("%100d", i))
			}
		})
	}
}

func crashLeaders(c *rafttest.KV, n int) {
	for range n {
		old := c.CrashLeader()
		c.WaitForLeader()
		c.Restart(old)
		c.RunFor(200 * time.Millisecond)
	}
}

func TestThirtyClientsAreLinearizable(t *testing.T) {
	rafttest.EachSeed(t, 10, func(t *testing.T) {
		c := rafttest.NewKV(t, 3, part5.NewService)
		startAppends(c)
		crashLeaders(c, 5)
		c.Wait()
		require.Len(t, c.Read("x"), 30*30*100)
		require.NoError(t, c.Linearizable())
	})
}

func TestThirtyClientsWithoutDeduplicationAreNot(t *testing.T) {
	rafttest.EachSeed(t, 10, func(t *testing.T) {
		c := rafttest.NewKV(t, 3, part4.NewService)
		startAppends(c)
		crashLeaders(c, 5)
		c.Wait()
		require.ErrorAs(t, c.Linearizable(), new(*lincheck.Violation))
	})
}

// Some calls are still open, and the gets either go through the log, perhaps twice, or skip it.
func TestLinearizableBesideReadersAndWriters(t *testing.T) {
	rafttest.EachSeed(t, 3, func(t *testing.T) {
		for _, c := range []*rafttest.KV{rafttest.NewKV(t, 3, part5.NewService), rafttest.NewKV(t, 3, part7.NewService)} {
			startAppends(c)
			for range 30 {
				c.Go(func() {
					for range 10 {
						c.Read("x")
					}
				})
			}
			for range 5 {
				crashLeaders(c, 1)
				require.NoError(t, c.Linearizable())
			}
			c.Wait()
		}
	})
}

func TestAWrongHistoryCanBeUndecided(t *testing.T) {
	c := rafttest.NewKVSeed(t, 1, 3, newHasty)
	stale := c.Server(1)
	c.Isolate(stale)
	startAppends(c)
	c.Wait()
	for i := range 30 { // nobody learns in which order these take effect
		client := c.Client()
		c.LoseAnswersTo(client)
		client.StartAppend("x", fmt.Sprint(i))
	}
	reader := c.Client()
	reader.AskFirst(stale)
	require.Empty(t, reader.Get("x"))
	err := c.Linearizable()
	require.ErrorIs(t, err, lincheck.ErrUndecided)
	require.ErrorContains(t, err, "undecided: the order of the log does not explain")
	require.ErrorContains(t, err, "request 1 of client 61, get(x)\n\tgot:  no such key\n\twant: a value of 90")
	require.ErrorContains(t, err, "does not prove")
	require.Less(t, len(err.Error()), 1000)
}

func TestThirtyThousandCallsOnOneKeyAreLinearizable(t *testing.T) {
	c := rafttest.NewKV(t, 3, part7.NewService)
	for i := range 30 {
		c.Go(func() {
			client := c.Client()
			for n := range 500 {
				client.Get("x")
				client.Put("x", fmt.Sprint(i, "-", n))
			}
		})
	}
	c.Wait()
	require.NoError(t, c.Linearizable())
}

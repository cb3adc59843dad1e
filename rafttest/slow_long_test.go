//go:build long

package rafttest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part5"
)

// repeatUntilTheEnd calls f again and again, beside the test.
func repeatUntilTheEnd(t *testing.T, c *rafttest.Cluster, f func()) {
	c.Go(func() {
		for t.Context().Err() == nil {
			f()
		}
	})
}

func TestEndlessWriterGivesWay(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	client, writes := c.Client(), 0
	client.Put("x", "kept")
	repeatUntilTheEnd(t, c.Cluster, func() {
		client.Put("other", "v")
		writes++
	})
	c.Expect("x", "kept")

	before := writes
	c.RunFor(time.Second)
	require.Greater(t, writes, before, "the writer must continue")

	began := c.Now()
	c.WaitDataEqual()
	require.Less(t, c.Now()-began, time.Second, "a later wait must pause the writer immediately")

	c.Go(func() {
		c.Isolate(c.Others(c.Leader())[0])
		c.RunFor(time.Second)
		c.Heal() // never happens if this function is paused
	})
	c.Expect("x", "kept")
}

func TestExpectLetsAFiniteWriterFinish(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	client, writes := c.Client(), 0
	client.Put("x", "kept")
	c.Go(func() {
		for ; writes < 150; writes++ {
			client.Put("other", "v")
		}
	})
	c.Expect("x", "kept")
	require.Equal(t, 150, writes)
}

func TestTheTestItselfGivesWay(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	waiting := 2
	for range waiting {
		c.Go(func() {
			c.WaitAllEqual()
			waiting--
		})
	}
	for waiting > 0 {
		c.Submit("a")
		c.RunFor(30 * time.Millisecond)
	}
}

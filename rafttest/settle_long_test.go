//go:build long

package rafttest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part4"
	"raftkv/rafttest/part5"
	"raftkv/rafttest/part7"
)

func TestSwarmOfPart4IgnoresAnotherWritersRetries(t *testing.T) {
	c := rafttest.NewKV(t, 3, rafttest.Strict(part4.NewService))
	client := c.Client()
	repeatUntilTheEnd(t, c.Cluster, func() {
		client.Append("other", "v")
		c.RunFor(100 * time.Millisecond)
	})
	c.Swarm(rafttest.SwarmOptions{AtLeastOnce: true})
}

func TestStrictAllowsTheMessagesOfManyClients(t *testing.T) {
	c := rafttest.NewKV(t, 3, rafttest.Strict(part7.NewService))
	for range 30 {
		client := c.Client()
		repeatUntilTheEnd(t, c.Cluster, func() { client.Get("x") })
	}
	c.RunUntil(func() bool { return c.Now() > 10*time.Second })
}

func TestWrongDataIsFoundBesideAWriter(t *testing.T) {
	failure := failureInWholeTest(t, func(t rafttest.TB) {
		c := rafttest.NewKVSeed(t, 1, 3, newStrange)
		client := c.Client()
		client.Put("x", "1")
		c.Go(func() {
			for {
				client.Put("other", "v")
			}
		})
		c.Expect("x", "1")
	})
	require.Contains(t, failure, `Results: on server 2 x is "1!" and not "1"`)
}

func TestFirstSentenceNamesAClientThatKeepsRetrying(t *testing.T) {
	for _, wait := range []func(*rafttest.KV, *rafttest.Call){
		func(_ *rafttest.KV, call *rafttest.Call) { call.Wait() },
		func(c *rafttest.KV, _ *rafttest.Call) { c.WaitAllEqual() },
	} {
		failure := failureOf(1, func(t rafttest.TB) {
			c := rafttest.NewKV(t, 3, part5.NewService)
			var call *rafttest.Call
			for i := range 60 {
				client := c.Client()
				c.LoseAnswersTo(client)
				client.AskFirst(c.WaitForLeader())
				call = client.StartPut("x", fmt.Sprint(i))
				c.RunFor(20 * time.Millisecond)
			}
			wait(c, call)
		})
		require.Contains(t, firstLine(failure), "keeps retrying because of LoseAnswersTo")
	}
}

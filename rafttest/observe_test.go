package rafttest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part5"
)

type observer struct {
	*testing.T
	events []rafttest.Event
}

func (o *observer) Observe(*rafttest.Cluster) func(rafttest.Event) {
	return func(e rafttest.Event) { o.events = append(o.events, e) }
}

func appendInChaos(t rafttest.TB) *rafttest.KV {
	c := rafttest.NewKVSeed(t, 1, 3, part5.NewService)
	c.StartChaos(3 * time.Second)
	a := c.Client()
	for range 8 {
		a.Append("x", "a")
		c.RunFor(300 * time.Millisecond)
	}
	c.CrashLeader()
	return c
}

func TestObserverDoesNotChangeTheRun(t *testing.T) {
	require.Equal(t, appendInChaos(t).Trace(40), appendInChaos(&observer{T: t}).Trace(40))
}

// Each message is sent before it arrives, and either arrives once or is still in flight. Each call
// returns.
func TestObserverMissesNothing(t *testing.T) {
	o := &observer{T: t}
	c := appendInChaos(o)
	onTheirWay, count := map[int]bool{}, map[string]int{}
	for i, e := range o.events {
		count[e.Kind]++
		switch {
		case e.Kind == "send" && e.Text == "":
			onTheirWay[e.Message.Number] = true
		case e.Kind == "send":
			count["lost"]++
		case e.Kind == "arrive":
			require.True(t, onTheirWay[e.Message.Number], "%+v", e)
			delete(onTheirWay, e.Message.Number)
			if e.Text == "" && e.Message.Kind != "answer" {
				require.Equal(t, c.Server(e.Message.To), o.events[i+1].Server, "the step comes before the messages that it sends")
			}
		}
	}
	waiting := slices.DeleteFunc(c.Waiting(), func(w rafttest.Waiting) bool {
		return !slices.Contains([]string{"message", "request", "answer"}, w.Kind)
	})
	require.Len(t, onTheirWay, len(waiting))
	require.Equal(t, 8, count["call"])
	require.Equal(t, 8, count["return"])
	for _, kind := range []string{"lost", "crash", "network"} {
		require.NotZero(t, count[kind], kind)
	}
}

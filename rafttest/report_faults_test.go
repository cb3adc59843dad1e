package rafttest_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part5"
)

func TestLongListOfFaultsEndsWithThoseThatStillApply(t *testing.T) {
	useCache(t)
	report := outputOf(t.Name(), true, func(inner rafttest.TB) {
		c := rafttest.NewKVSeed(inner, 1, 5, part5.NewService)
		c.Crash(c.Server(1))
		c.Isolate(c.Server(2), c.Server(3))
		c.Heal(c.Server(3)) // this also connects server 2 to server 3
		c.CutOneWay(c.Server(3), c.Server(2))
		c.Isolate(c.Server(5))
		c.Lose(0.1)
		c.Delay(0.2)
		c.DropAfter(c.Server(3), 7)
		c.LoseAnswersTo(c.Client())
		for range 20 {
			c.Crash(c.Server(4))
			c.Restart(c.Server(4))
		}
	})
	require.Contains(t, report, `server 4 starts
These are the last 40 of 50 faults and repairs. At the end of the run:
  server 1 is down
  server 5 is cut off
  the connection between server 1 and server 2 is cut
  the connection between server 2 and server 4 is cut
  messages from server 3 to server 2 get lost
  10% of the messages get lost
  20% of the messages are late
  server 3 can send 7 more messages
  answers to client A get lost
To step through`)
}

func TestRepairedFaultsDoNotApply(t *testing.T) {
	useCache(t)
	report := outputOf(t.Name(), true, func(inner rafttest.TB) {
		c := rafttest.NewKVSeed(inner, 1, 3, part5.NewService)
		a := c.Client()
		for range 10 {
			c.Lose(0.5)
			c.LoseAnswersTo(a)
			c.Isolate(c.Server(1))
			c.HearAgain(a)
			c.Heal()
		}
	})
	require.True(t, strings.HasPrefix(report, "The last faults:\n"), report)
	require.Contains(t, report, "These are the last 40 of 50 faults and repairs.\nTo step through")
}

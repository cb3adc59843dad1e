package rafttest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part1"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part5"
)

// A failure says what went wrong, and how to repeat the run.
func TestWhatFailuresSay(t *testing.T) {
	for _, test := range []struct {
		name  string
		story func(c *rafttest.Cluster)
		says  string
	}{{
		"no leader", func(c *rafttest.Cluster) {
			c.Isolate(c.Server(1))
			c.Isolate(c.Server(2))
			c.WaitForLeader()
		}, "no leader within 20s of virtual time",
	}, {
		"a leader", func(c *rafttest.Cluster) {
			c.CheckNoLeader()
		}, "leads in term 1, but no server should lead",
	}, {
		"a follower is asked", func(c *rafttest.Cluster) {
			l := c.CheckSingleLeader()
			c.Server(l.ID()%3 + 1).Submit("x=1").WaitCommitted()
		}, "refused x=1: it is a follower",
	}, {
		"a dead server is asked", func(c *rafttest.Cluster) {
			c.CrashLeader().Submit("x=1")
		}, "takes no commands: it is down or has no log",
	}, {
		"a command is overwritten", func(c *rafttest.Cluster) {
			old := c.WaitForLeader()
			c.Commit("x=0")
			c.Isolate(old)
			lost := old.Submit("x=1")
			c.Commit("x=2")
			lost.WaitCommitted()
		}, "x=1 is lost: server",
	}, {
		"Submit returns a wrong term", func(c *rafttest.Cluster) {
			sub := c.Submit("x=1")
			sub.Term = 0
			sub.WaitCommitted()
		}, "returned index 2 and term 0 for x=1, but that command was committed as entry 2",
	}, {
		"Submit returns a wrong index", func(c *rafttest.Cluster) {
			sub := c.Submit("x=1")
			sub.Index++
			sub.WaitCommitted()
		}, "for x=1, but that command was committed as entry 2",
	}, {
		"other commands", func(c *rafttest.Cluster) {
			c.Commit("x=1")
			c.WaitApplied(c.Server(2), "x=2")
		}, "server 2 did not apply the expected commands within 20s of virtual time\n\tgot:  it has applied x=1\n\twant: it has applied x=2",
	}, {
		"a leader that never commits", func(c *rafttest.Cluster) {
			c.Isolate(c.Others(c.CheckSingleLeader())...)
			c.Commit("x=1")
		}, "not committed within a minute",
	}, {
		"a condition that never holds", func(c *rafttest.Cluster) {
			c.RunUntil(func() bool { return false })
		}, "the condition of RunUntil did not become true within 20s of virtual time",
	}, {
		"nothing runs", func(c *rafttest.Cluster) {
			for _, s := range c.Servers() {
				c.Crash(s)
			}
			c.WaitForLeader()
		}, "no leader within 20s of virtual time\n\tgot:  servers 1, 2 and 3: down\n\twant: one server wins",
	}} {
		t.Run(test.name, func(t *testing.T) {
			failure := failureOf(7, func(t rafttest.TB) { test.story(rafttest.New(t, 3, part3.NewNode)) })
			require.Contains(t, failure, test.says)
			require.Contains(t, failure, "The last steps:\n")
			require.Contains(t, failure, "Seed 7. To see the same run again:\n  go test "+rafttest.BuildTags()+"raftkv/rafttest -run '^TestX$' -rafttest.seed=7\n")
		})
	}
}

// talker answers each message with the next one.
type talker struct{ rafttest.NoTimers }

func (talker) Status() rafttest.Status { return rafttest.Status{State: "follower"} }
func (talker) Receive(from any) rafttest.Effects {
	return rafttest.Effects{Send: []rafttest.Message{{To: from.(int), Body: 3 - from.(int)}}}
}

// It is legal to have a message on its way at all times.
func TestWaitQuietEndsIfServersAlwaysTalk(t *testing.T) {
	c := rafttest.New(t, 2, func(id uint64, peers []uint64, _ *struct{}) (talker, rafttest.Effects) {
		return talker{}, talker{}.Receive(int(peers[0]))
	})
	c.WaitQuiet()
	require.GreaterOrEqual(t, c.Now(), time.Second)
}

// The same seed gives the same run, and another seed gives another run.
func TestSameSeedSameRun(t *testing.T) {
	run := func(seed uint64) []string {
		c := rafttest.NewSeed(t, seed, 5, part3.NewNode)
		c.Chaos(5 * time.Second)
		return c.Trace(40)
	}
	require.Len(t, run(1), 40)
	require.Equal(t, run(1), run(1))
	require.NotEqual(t, run(1), run(2))
}

// Part 1 forgets its vote in a crash, and the checks find that.
func TestCrashWithoutADisk(t *testing.T) {
	found := ""
	for seed := 1; seed <= 50 && found == ""; seed++ {
		found = failureOf(seed, func(t rafttest.TB) {
			rafttest.New(t, 5, part1.NewNode).Chaos(10*time.Second, rafttest.CrashLeaders)
		})
	}
	require.Contains(t, found, "double vote")
}

// A crash loses what was not written, and nothing else.
func TestCrashInSave(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	l := c.CheckSingleLeader()
	c.Commit("x=1")
	c.CrashInSave(l)
	l.Submit("x=2")
	require.False(t, l.Running())
	require.Len(t, l.Log(), 2) // the leader's own and x=1
	c.Restart(l)
	require.Len(t, l.Log(), 2)
	c.RunFor(time.Second)
	c.WaitAllEqual()
}

// CutOneWay cuts one direction, Cut both, and Heal repairs them.
func TestLinks(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	l := c.CheckSingleLeader()
	a, b := c.Server(l.ID()%3+1), c.Server((l.ID()+1)%3+1)
	c.CutOneWay(l, a)
	require.False(t, c.Connected(l, a))
	require.True(t, c.Connected(a, l))
	c.RunFor(time.Second)
	require.Greater(t, a.Status().Term, 1) // it hears no heartbeat
	c.Heal(a)
	c.Cut(a, b)
	require.False(t, c.Connected(a, b))
	require.False(t, c.Connected(b, a))
	c.Heal()
	require.True(t, c.Connected(a, b))
	c.CheckSingleLeader()
}

// The first of Waiting is the event that Step runs.
func TestWaiting(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	for range 200 {
		next := c.Waiting()[0]
		require.True(t, c.Step())
		require.Equal(t, next.At, c.Now())
	}
}

// One message can be harmed, and no other.
func TestHarmOneMessage(t *testing.T) {
	for name, test := range map[string]struct {
		harm     func(c *rafttest.Cluster, number int) bool
		arrivals int // of requests for votes, within MaxDelay; there are two
	}{
		"lose":   {(*rafttest.Cluster).LoseMessage, 1},
		"delay":  {func(c *rafttest.Cluster, number int) bool { return c.DelayMessage(number, time.Second) }, 1},
		"double": {(*rafttest.Cluster).DoubleMessage, 3},
	} {
		c := rafttest.NewSeed(t, 1, 3, part1.NewNode)
		require.True(t, c.TimeOut(c.Server(2)))
		require.False(t, test.harm(c, 9999), name)
		c.Step()
		require.Equal(t, 1, c.Server(2).Status().Term, "its election timer has fired")
		var votes []rafttest.Waiting
		for _, w := range c.Waiting() {
			if w.Kind == "message" {
				votes = append(votes, w)
			}
		}
		require.Len(t, votes, 2)
		require.True(t, test.harm(c, votes[0].Number), name)
		arrivals := 0
		for end := c.Now() + 2*rafttest.MaxDelay; c.Waiting()[0].At <= end; c.Step() {
			if w := c.Waiting()[0]; w.Kind == "message" && w.From == 2 && strings.Contains(rafttest.Describe(w.Body), "RequestVoteArgs") {
				arrivals++
			}
		}
		require.Equal(t, test.arrivals, arrivals, name)
	}
}

// complaint is a test that keeps the message of a failed assertion.
type complaint string

func (c *complaint) Errorf(format string, args ...any) { *c = complaint(fmt.Sprintf(format, args...)) }

func TestAFailedAssertionIsShort(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	for range 20 {
		c.Client().Put("x", "1")
	}
	old := c.CrashLeader()
	for _, pair := range [][2]any{
		{old, c.WaitForLeader()}, {c.Servers(), c.Running()}, {c.Client(), c.Client()}, {c.Client().StartGet("x"), c.Client().StartGet("y")},
	} {
		var message complaint
		require.False(t, assert.Equal(&message, pair[0], pair[1]))
		require.Less(t, len(message), 3000, message)
	}
	require.Equal(t, c.Others(old), c.Running())
}

package rafttest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part4"
	"raftkv/rafttest/part5"
)

// Part 4 carries out a retry a second time. Expect finds that no order of the calls
// explains the answers.
func TestTwiceIsNotLinearizable(t *testing.T) {
	for seed := 1; seed <= 20; seed++ {
		failure := failureOf(seed, func(t rafttest.TB) {
			c := rafttest.NewKV(t, 3, part4.NewService)
			a := c.Client()
			call := a.StartAppend("x", "bar")
			c.RunUntil(call.Committed)
			c.CrashLeader()
			call.Wait()
			c.Expect("x", "barbar")
		})
		require.Regexp(t, `not linearizable: key x\n\tgot:  client \w's \w+\(x.*\) found .*\n\twant: results that fit`, failure)
	}
}

// hasty is part 5, but answers a get from its own data, even if it does not lead.
type hasty struct{ part5.Service }

func newHasty(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (hasty, rafttest.Effects) {
	n, effects := part5.NewService(id, peerIDs, disk)
	return hasty{n}, effects
}

func (n hasty) Call(r rafttest.Request) (func() (rafttest.Answer, bool), rafttest.Effects) {
	if r.Op != "get" {
		return n.Service.Call(r)
	}
	value, found := n.Data()[r.Key]
	return func() (rafttest.Answer, bool) {
		return rafttest.Answer{Result: rafttest.OK, Value: value, Found: found}, true
	}, rafttest.Effects{}
}

func TestStaleReadIsFound(t *testing.T) {
	c := rafttest.NewKV(t, 3, newHasty)
	a, b := c.Client(), c.Client()
	a.Put("x", "old")
	c.Isolate(c.WaitForLeader())
	b.Put("x", "new")
	require.NoError(t, c.Linearizable())
	require.Equal(t, "old", a.Get("x")) // from the old leader, which A still asks
	require.ErrorContains(t, c.Linearizable(), "not linearizable: key x")
}

// strange is part 5, but the data of server 2 is wrong.
type strange struct {
	part5.Service
	id raft.ServerID
}

func newStrange(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (strange, rafttest.Effects) {
	n, effects := part5.NewService(id, peerIDs, disk)
	return strange{n, id}, effects
}

func (n strange) Data() map[string]string {
	data := n.Service.Data()
	if n.id == 2 {
		data["x"] += "!"
	}
	return data
}

func TestWhatKVFailuresSay(t *testing.T) {
	for says, story := range map[string]func(c *rafttest.KV){
		`x is "1" and not "2"`: func(c *rafttest.KV) {
			c.Client().Put("x", "1")
			c.Expect("x", "2")
		},
		`on server 2 x is "1!" and not "1"`: func(c *rafttest.KV) {
			c.Client().Put("x", "1")
			c.Expect("x", "1")
		},
		`server 1 holds x="1", but server 2 holds x="1!"`: func(c *rafttest.KV) {
			c.Client().Put("x", "1")
			c.WaitDataEqual()
		},
		"client A still waits for put x 1: make another client": func(c *rafttest.KV) {
			a := c.Client()
			a.StartPut("x", "1")
			a.StartPut("x", "2")
		},
		"is partitioned from the leader": func(c *rafttest.KV) {
			c.Isolate(c.Others(c.WaitForLeader())[0])
			c.Client().Put("x", "1")
			c.WaitAllEqual()
		},
		`client A's put(x, "1") got no response within 20s of virtual time`: func(c *rafttest.KV) {
			c.Lose(1)
			c.Client().Put("x", "1")
		},
	} {
		failure := failureOf(1, func(t rafttest.TB) { story(rafttest.NewKV(t, 3, newStrange)) })
		require.Contains(t, failure, says)
	}
}

// A call is committed before the client has its answer.
func TestCommittedComesBeforeTheAnswer(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		c := rafttest.NewKVSeed(t, seed, 3, part5.NewService)
		a := c.Client()
		call := a.StartPut("x", "1")
		require.False(t, call.Committed())
		c.RunUntil(call.Committed)
		require.False(t, call.Done())
		call.Wait()
		require.True(t, call.Done())
		require.False(t, call.Duplicate())
		require.Equal(t, "1", a.Get("x"))
		require.Equal(t, "", c.Read("y"))
	}
}

// During chaos each client gets its answers, and the answers are right.
func TestChaosWithClients(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		c := rafttest.NewKVSeed(t, seed, 5, part5.NewService)
		a, b := c.Client(), c.Client()
		c.StartChaos(4 * time.Second)
		for range 8 {
			one, two := a.StartAppend("x", "a"), b.StartPut("y", "b")
			one.Wait()
			two.Wait()
		}
		c.RunFor(4 * time.Second)
		c.Expect("x", "aaaaaaaa")
		c.WaitDataEqual()
	}
}

func TestAStaleReadIsShownWithTheLatestWrites(t *testing.T) {
	failure := failureOf(1, func(t rafttest.TB) {
		c := rafttest.NewKV(t, 3, newHasty)
		a, b := c.Client(), c.Client()
		for _, value := range []string{"1", "2", "3", "old"} {
			a.Put("x", value)
		}
		c.Isolate(c.WaitForLeader())
		b.Put("x", "new")
		b.Put("y", "another key")
		a.Get("x")
		c.Heal()
		b.Put("x", "later")
		c.WaitDataEqual()
		c.Expect("x", "later")
	})
	require.Contains(t, failure, `client A's get(x) found the value "old"`)
	require.Contains(t, failure, `The last 4 of 5 sent by then: put(x, "2"), put(x, "3"), put(x, "old"), put(x, "new")`+"\n")
}

package raft_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part1"
)

// The tests of part 1 of the posts, under their own names and in their order.

func TestElectionBasic(t *testing.T) {
	rafttest.New(t, 3, part1.NewNode).CheckSingleLeader()
}

func TestElectionLeaderDisconnect(t *testing.T) {
	c := rafttest.New(t, 3, part1.NewNode)
	old := c.CheckSingleLeader()
	c.Isolate(old)
	next := c.WaitForLeader()
	require.NotEqual(t, old, next)
	require.Greater(t, next.Status().Term, old.Status().Term)
}

func TestElectionLeaderAndAnotherDisconnect(t *testing.T) {
	c := rafttest.New(t, 3, part1.NewNode)
	leader := c.CheckSingleLeader()
	other := c.Others(leader)[0]
	c.Isolate(leader, other)
	c.CheckNoLeader()
	c.Heal(other)
	c.WaitForLeader()
}

func TestDisconnectAllThenRestore(t *testing.T) {
	c := rafttest.New(t, 3, part1.NewNode)
	c.RunFor(100 * time.Millisecond)
	c.Isolate(c.Servers()...)
	c.CheckNoLeader()
	c.Heal()
	c.CheckSingleLeader()
}

func TestElectionLeaderDisconnectThenReconnect(t *testing.T)  { oldLeaderReturns(t, 3) }
func TestElectionLeaderDisconnectThenReconnect5(t *testing.T) { oldLeaderReturns(t, 5) }

func oldLeaderReturns(t *testing.T, servers int) {
	c := rafttest.New(t, servers, part1.NewNode)
	old := c.CheckSingleLeader()
	c.Isolate(old)
	next := c.WaitForLeader()
	term := next.Status().Term
	c.Heal()
	c.RunFor(150 * time.Millisecond)
	require.Equal(t, next, c.CheckSingleLeader())
	require.Equal(t, term, next.Status().Term)
}

func TestElectionFollowerComesBack(t *testing.T) {
	c := rafttest.New(t, 3, part1.NewNode)
	leader := c.CheckSingleLeader()
	term := leader.Status().Term
	follower := c.Others(leader)[0]
	c.Isolate(follower)
	c.RunFor(650 * time.Millisecond) // it starts one election after the other
	c.Heal()
	c.RunFor(150 * time.Millisecond)
	require.Greater(t, c.CheckSingleLeader().Status().Term, term)
}

func TestElectionDisconnectLoop(t *testing.T) {
	c := rafttest.New(t, 3, part1.NewNode)
	for range 5 {
		leader := c.CheckSingleLeader()
		c.Isolate(leader, c.Others(leader)[0])
		c.CheckNoLeader()
		c.Heal()
		c.RunFor(150 * time.Millisecond)
	}
	c.CheckSingleLeader()
}

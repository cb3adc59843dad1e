package raft_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part2"
)

// The tests that part 2 of the posts adds, under their own names and in their order.

func TestCommitOneCommand(t *testing.T) {
	c := rafttest.New(t, 3, part2.NewNode)
	c.CheckSingleLeader().Submit("42")
	c.WaitAllApplied("42")
}

func TestSubmitNonLeaderFails(t *testing.T) {
	c := rafttest.New(t, 3, part2.NewNode)
	follower := c.Others(c.CheckSingleLeader())[0]
	require.True(t, follower.Submit("42").Refused())
}

func TestCommitMultipleCommands(t *testing.T) {
	c := rafttest.New(t, 3, part2.NewNode)
	leader := c.CheckSingleLeader()
	for _, command := range []string{"42", "55", "81"} {
		leader.Submit(command)
	}
	c.WaitAllApplied("42", "55", "81")
}

func TestCommitWithDisconnectionAndRecover(t *testing.T) {
	c := rafttest.New(t, 3, part2.NewNode)
	leader := c.CheckSingleLeader()
	leader.Submit("5")
	leader.Submit("6")
	c.WaitAllApplied("5", "6")
	follower := c.Others(leader)[0]
	c.Isolate(follower)
	c.RunFor(250 * time.Millisecond)
	leader.Submit("7").WaitCommitted()
	require.Equal(t, []string{"5", "6"}, follower.Applied())
	c.Heal()
	c.WaitAllApplied("5", "6", "7")
}

func TestNoCommitWithNoQuorum(t *testing.T) {
	c := rafttest.New(t, 3, part2.NewNode)
	leader := c.CheckSingleLeader()
	leader.Submit("5")
	leader.Submit("6")
	c.WaitAllApplied("5", "6")
	c.Isolate(c.Others(leader)...)
	eight := leader.Submit("8")
	c.RunFor(time.Second)
	require.False(t, eight.Committed())
	c.Heal()
	c.Commit("9", "10", "11")
	require.Subset(t, c.WaitAllEqual(), []string{"5", "6", "9", "10", "11"}) // and 8, if its server leads again
}

func TestCommitsWithLeaderDisconnects(t *testing.T) {
	c := rafttest.New(t, 5, part2.NewNode)
	old := c.CheckSingleLeader()
	old.Submit("5")
	old.Submit("6")
	c.WaitAllApplied("5", "6")
	c.Isolate(old)
	seven := old.Submit("7")
	next := c.WaitForLeader()
	next.Submit("8").WaitCommitted()
	c.Heal()
	c.RunFor(600 * time.Millisecond)
	require.Equal(t, next, c.CheckSingleLeader())
	next.Submit("9")
	c.WaitAllApplied("5", "6", "8", "9")
	require.True(t, seven.Lost())
}

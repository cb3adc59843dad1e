package raft_test

import (
	"testing"

	"raftkv/rafttest"
	"raftkv/rafttest/part3"
)

// The lab does not give this file, because a correct leader can also wait for its next heartbeat.

func TestCommandIsSentAtOnce(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	c.Commit("x=1")
	c.WaitAllEqual()
	leader := c.WaitForLeader()
	leader.Submit("x=2")
	c.Crash(leader)
	c.WaitAllApplied("x=1", "x=2")
}

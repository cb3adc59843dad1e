package raft_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	"raftkv/rafttest"
	"raftkv/rafttest/part3"
)

// Stories in virtual time, see package rafttest.

// TestMain runs the simplest tests first, and stops at the first failure. It names the unit tests,
// which run after the tests that have a picture.
func TestMain(m *testing.M) {
	parttest.Main(m, "TestOldAnswersChangeNothing", "TestMessagesKeepTheirEntries", "TestLogsBecomeEqual",
		"TestElectionTimeoutIsDrawnAnew", "TestMapStorage", "TestEntryOfAnOlderTermIsNotCommittedByCounting", "TestRule.*", "TestServer.*")
}

// Conformance has the tests that every Raft must pass.
func TestConformance(t *testing.T) { rafttest.Conformance(t, rafttest.Strict(part3.NewNode)) }

func TestCommittedCommandSurvivesItsLeader(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	old := c.WaitForLeader()
	c.Submit("x=1").WaitCommitted()
	c.Crash(old)
	c.WaitForLeader().Submit("x=2").WaitCommitted()
	c.Restart(old)
	c.WaitApplied(old, "x=1", "x=2")
}

func TestEveryLeaderCrashes(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	var commands []string
	for i := range 10 {
		commands = append(commands, fmt.Sprint("x=", i))
		c.Submit(commands[i]).WaitCommitted()
		dead := c.CrashLeader()
		c.WaitForLeader()
		c.Restart(dead)
	}
	c.WaitAllApplied(commands...)
}

func TestLeaderCrashesInItsWrite(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	c.Commit("x=1")
	old := c.WaitForLeader()
	c.CrashInSave(old)
	old.Submit("x=2") // the leader does not save it, and can have sent it or not
	require.False(t, old.Running())
	c.WaitForLeader()
	c.Restart(old)
	c.Commit("x=3")
	require.Subset(t, c.WaitAllEqual(), []string{"x=1", "x=3"})
}

func TestVoterCrashesInItsVote(t *testing.T) {
	c := rafttest.New(t, 3, part3.NewNode)
	for _, s := range c.Servers() {
		c.CrashInSave(s) // each server crashes when it votes
	}
	for range 5 {
		c.RunUntil(func() bool { return len(c.Running()) < 3 })
		for _, s := range c.Servers() {
			c.Restart(s)
			c.CrashInSave(s)
		}
	}
	c.Chaos(time.Second) // Chaos ends CrashInSave
	c.CheckSingleLeader()
}

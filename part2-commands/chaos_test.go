package raft_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	"raftkv/rafttest"
	"raftkv/rafttest/part2"
)

// Stories in virtual time, see package rafttest. A server forgets its log in a crash.
// So these tests never restart a server. They cut it off and heal the network.

// TestMain runs the simplest tests first, and stops at the first failure. It names the unit tests,
// which run after the tests that have a picture.
func TestMain(m *testing.M) {
	parttest.Main(m, "TestOldAnswersChangeNothing", "TestMessagesKeepTheirEntries", "TestLogsBecomeEqual",
		"TestElectionTimeoutIsDrawnAnew", "TestEntryOfAnOlderTermIsNotCommittedByCounting", "TestRule.*", "TestServer.*")
}

// Conformance has the tests that every Raft must pass. This one has no disk, so none of
// them restarts a server.
func TestConformance(t *testing.T) { rafttest.Conformance(t, rafttest.Strict(part2.NewNode)) }

func TestCommandSurvivesItsLeader(t *testing.T) {
	c := rafttest.New(t, 3, part2.NewNode)
	old := c.WaitForLeader()
	c.Submit("x=1").WaitCommitted()
	c.Isolate(old)
	c.WaitForLeader().Submit("x=2").WaitCommitted()
	c.Heal()
	c.WaitApplied(old, "x=1", "x=2")
}

func TestLeaderDiesHalfWay(t *testing.T) {
	for sent := range 8 { // messages before the crash
		c := rafttest.New(t, 5, part2.NewNode)
		old := c.CheckSingleLeader()
		c.RunFor(time.Second)
		c.DropAfter(old, sent)
		old.Submit("x=1")
		c.RunFor(20 * time.Millisecond)
		c.Crash(old)
		c.Commit("x=2")
		got := c.WaitAllEqual()
		require.Contains(t, [][]string{{"x=2"}, {"x=1", "x=2"}}, got)
	}
}

func TestFollowerCatchesUp(t *testing.T) {
	c := rafttest.New(t, 3, part2.NewNode)
	leader := c.WaitForLeader()
	slow := c.Server(leader.ID()%3 + 1)
	c.CutOneWay(leader, slow) // it hears no leader, so it becomes a candidate
	c.Commit("x=1", "x=2", "x=3")
	c.Heal()
	require.Subset(t, c.WaitAllEqual(), []string{"x=1", "x=2", "x=3"})
}

package raft_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	"raftkv/rafttest"
	"raftkv/rafttest/part1"
)

// Stories in virtual time, see package rafttest. A server forgets its vote in a crash.
// So these tests never restart a server. They cut it off and heal the network.

// TestMain runs the simplest tests first, and stops at the first failure. It names the unit tests,
// which run after the tests that have a picture.
func TestMain(m *testing.M) {
	parttest.Main(m, "TestElectionTimeoutIsDrawnAnew", "TestServer.*")
}

// Conformance has the tests that every Raft must pass. This one has neither a log nor a
// disk, so there are fewer of them.
func TestConformance(t *testing.T) { rafttest.Conformance(t, rafttest.Strict(part1.NewNode)) }

func TestLeaderDies(t *testing.T) {
	c := rafttest.New(t, 3, part1.NewNode)
	old := c.CrashLeader()
	next := c.CheckSingleLeader()
	require.NotEqual(t, old, next)
	require.Greater(t, next.Status().Term, old.Status().Term)
}

func TestTwoOfFiveDie(t *testing.T) {
	c := rafttest.New(t, 5, part1.NewNode)
	c.CrashLeader()
	c.CrashLeader()
	c.CheckSingleLeader()
	c.CrashLeader() // two of five are no majority
	c.CheckNoLeader()
}

func TestLeaderFallsSilentInAnElection(t *testing.T) {
	for sent := range 10 { // messages before it falls silent
		c := rafttest.New(t, 3, part1.NewNode)
		c.DropAfter(c.Server(1), sent)
		c.CheckSingleLeader()
		c.RunFor(time.Second)
		c.Heal()
		c.CheckSingleLeader()
	}
}

// Half of the messages arrive late, often in a later election.
func TestVotesComeLate(t *testing.T) {
	rafttest.EachSeed(t, 20, func(t *testing.T) {
		c := rafttest.New(t, 5, part1.NewNode)
		for range 10 {
			c.Delay(0.5)
			c.Isolate(c.WaitForLeader())
			c.RunFor(3 * rafttest.ElectionTimeout)
			c.Heal()
		}
		c.CheckSingleLeader()
	})
}

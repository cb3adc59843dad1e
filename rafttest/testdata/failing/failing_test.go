// Package failing has tests that fail on purpose. TestThePrintedCommandRepeatsTheFailure runs the commands that they print.
package failing

import (
	"strings"
	"testing"

	raft "raftkv/part1-election"
	"raftkv/rafttest"
	"raftkv/rafttest/part1"
)

func fail(t *testing.T) { rafttest.New(t, 3, part1.NewNode).CheckNoLeader() }

func failWithSeed3(t *testing.T) {
	if strings.Contains(t.Name(), "/seed=3") {
		fail(t)
	}
}

func TestNames(t *testing.T) {
	for _, name := range []string{
		"v1.2", "5 servers (lossy)", "crash + retry", "client's retry", "slow|lossy", "[a/b]", `$HOME\*?`, "twice", "twice",
	} {
		t.Run(name, fail)
	}
}

func TestSeeds(t *testing.T) { rafttest.EachSeed(t, 5, failWithSeed3) }

func TestSubtestInSeeds(t *testing.T) {
	rafttest.EachSeed(t, 5, func(t *testing.T) { t.Run("small", failWithSeed3) })
}

func TestSeedsInSubtest(t *testing.T) {
	t.Run("(small)", func(t *testing.T) { rafttest.EachSeed(t, 5, failWithSeed3) })
}

func TestSecondSeeds(t *testing.T) {
	rafttest.EachSeed(t, 5, func(*testing.T) {})
	rafttest.EachSeed(t, 5, failWithSeed3)
}

// byChance is part 1, but claims to depend on chance.
type byChance struct {
	part1.Node
	rafttest.Chance
}

var runs int

// TestRarely fails in every twentieth run.
func TestRarely(t *testing.T) {
	c := rafttest.New(t, 3, func(id raft.ServerID, peers []raft.ServerID, disk *struct{}) (byChance, rafttest.Effects) {
		n, effects := part1.NewNode(id, peers, disk)
		return byChance{Node: n}, effects
	})
	if runs++; runs%20 == 0 {
		c.CheckNoLeader()
	}
}

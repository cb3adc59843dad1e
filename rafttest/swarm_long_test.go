//go:build long

package rafttest_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part4"
	"raftkv/rafttest/part5"
)

// firstFailure runs the seeds of a part's TestSwarm, and returns the first failure.
func firstFailure(test func(t rafttest.TB)) (failure string) {
	for seed := 1; seed <= 12 && failure == ""; seed++ {
		failure = failureOf(seed, test)
	}
	return failure
}

func TestSwarmFindsAWriteThatIsExecutedTwice(t *testing.T) {
	require.Regexp(t, "^(Exactly once|Linearizability): ", firstFailure(func(t rafttest.TB) {
		rafttest.NewKV(t, 3, part4.NewService).Swarm(rafttest.SwarmOptions{})
	}))
}

// shortSighted ignores each message with more than 32 entries.
type shortSighted struct{ part5.Service }

func (s shortSighted) Receive(body any) rafttest.Effects {
	if args, ok := body.(raft.Message).Body.(raft.AppendEntriesArgs); ok && len(args.Entries) > 32 {
		return rafttest.Effects{}
	}
	return s.Service.Receive(body)
}

func TestSwarmFindsABugThatNeedsALongBacklog(t *testing.T) {
	failure := firstFailure(func(t rafttest.TB) {
		rafttest.NewKV(t, 3, func(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage) (shortSighted, rafttest.Effects) {
			s, effects := part5.NewService(id, peers, disk)
			return shortSighted{s}, effects
		}).Swarm(rafttest.SwarmOptions{})
	})
	require.Contains(t, failure, "Liveness: ")
}

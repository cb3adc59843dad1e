//go:build long

package rafttest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part5"
)

// starving is part 5 with a bug: a follower ignores the leader's commit index until no entries have arrived for a while.
type starving struct {
	part5.Service
	now         func() time.Duration
	lastEntries time.Duration
}

func newStarving(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (*starving, rafttest.Effects) {
	service, effects := part5.NewService(id, peerIDs, disk)
	return &starving{Service: service}, effects
}

func (n *starving) UseClock(now func() time.Duration) { n.now = now }

func (n *starving) Receive(body any) rafttest.Effects {
	m := body.(raft.Message)
	if args, ok := m.Body.(raft.AppendEntriesArgs); ok {
		if len(args.Entries) > 0 {
			n.lastEntries = n.now()
		}
		if n.now() < n.lastEntries+time.Second {
			args.LeaderCommit = 0
		}
		m.Body = args
	}
	return n.Service.Receive(m)
}

func waitForFollowers(c *rafttest.KV) {
	leader := c.WaitForLeader()
	target := leader.Status().CommitIndex
	for _, follower := range c.Others(leader) {
		c.RunUntil(func() bool { return follower.Status().CommitIndex >= target })
	}
}

// failureBesideAWriter returns the failure of a wait during which a client keeps writing.
func failureBesideAWriter[S rafttest.Service](
	t *testing.T, start rafttest.Start[raft.ServerID, raft.MapStorage, S], wait func(*rafttest.KV),
) string {
	return failureInWholeTest(t, func(t rafttest.TB) {
		c, stop := rafttest.NewKVSeed(t, 1, 3, start), false
		c.Go(func() {
			for client := c.Client(); !stop; {
				client.Put("x", "v")
			}
		})
		c.RunFor(time.Second)
		wait(c)
		stop = true
	})
}

func TestRunUntilFindsAFollowerThatStarvesDuringWrites(t *testing.T) {
	require.Empty(t, failureBesideAWriter(t, newStarving, func(c *rafttest.KV) { c.WaitDataEqual() }))
	require.Contains(t, failureBesideAWriter(t, newStarving, waitForFollowers), "Liveness")
	require.Empty(t, failureBesideAWriter(t, part5.NewService, waitForFollowers))
}

//go:build long

package kvservice

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
	"raftkv/raft/server"
)

// wrapper wraps our Raft as the comment on Engine advises.
type wrapper struct{ *server.Node }

// The wrapped leader's election timeout is an hour, and the node's own LeaseIndex would trust that.
func TestSystemWrappedEngineEndsItsLeaseWithTheShortestTimeout(t *testing.T) {
	s := newSteadySystem(t)
	s.open = func(config server.NodeConfig, _ *KVService) (Engine, error) {
		config.ElectionTimeout, config.HeartbeatInterval = time.Hour, 15*time.Millisecond
		node, err := server.Open(config)
		return wrapper{node}, err
	}
	s.stop(2)
	s.start(2)
	s.catchUp()
	s.transfer(1, 2)
	s.awaitLease(2)

	s.open = func(config server.NodeConfig, _ *KVService) (Engine, error) {
		config.ElectionTimeout = 500 * time.Millisecond
		return server.Open(config)
	}
	s.stop(3)
	s.nodes[1].Cut(3) // so that server 3 wins no election
	s.start(3)
	s.eventually("the leader knows the shorter timeout", func() bool { return s.leaseEndsWithin(2, time.Second) })
	s.cutOff(2)
	s.eventually("the lease ends", func() bool { return !s.hasLease(2) })
}

// withoutView wraps our Raft in a way that hides its optional methods.
type withoutView struct{ Engine }

// polling counts the replies to the leader's requests for a report, for each server.
type polling struct {
	*server.Node
	replies *[4]atomic.Int64
}

func (p polling) Call(ctx context.Context, to raft.ServerID, payload []byte) ([]byte, error) {
	reply, err := p.Node.Call(ctx, to, payload)
	if err == nil && bytes.HasPrefix(payload, []byte(reportPath)) {
		p.replies[to].Add(1)
	}
	return reply, err
}

// A voter that cannot report its election timeout may have a shorter one than the leader.
func TestSystemVoterWithoutViewGivesTheLeaderNoLease(t *testing.T) {
	s := newSteadySystem(t)
	open := s.open
	s.open = func(config server.NodeConfig, service *KVService) (Engine, error) {
		engine, err := open(config, service)
		return withoutView{engine}, err
	}
	s.stop(3)
	s.start(3)
	var replies [4]atomic.Int64
	s.open = func(config server.NodeConfig, _ *KVService) (Engine, error) {
		config.ElectionTimeout, config.HeartbeatInterval = time.Hour, 15*time.Millisecond
		node, err := server.Open(config)
		return polling{node, &replies}, err
	}
	s.stop(2)
	s.start(2)
	s.catchUp()
	s.transfer(1, 2)

	// The leader asks a voter again only after it has evaluated the previous reply.
	s.eventually("the leader has both voters' replies", func() bool { return replies[1].Load() > 1 && replies[3].Load() > 1 })
	require.False(t, s.hasLease(2))
	require.Contains(t, s.insist(2, api.PathGet, `{"Key":"x","Consistency":"lease"}`), `"KeyFound":false`)

	s.change(2, `"Demote":[3]}`)
	s.awaitLease(2)
}

//go:build long

package kvservice

import (
	"testing"
	"time"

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

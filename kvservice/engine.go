package kvservice

import (
	"context"

	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/server"
)

// Engine keeps the log of a Node. Usually it is a raft/server.Node, and the methods are
// explained there. Folder engines/store has two others.
type Engine interface {
	Raft
	Addr() string
	PeerHTTP(raft.ServerID) string
	Cut(raft.ServerID)
	Heal(raft.ServerID)
	Done() <-chan struct{}
	Err() error
	Stop() error
}

// stateObserver is an Engine that wants to see the state after each entry and each snapshot. The demo uses one
// to show the data.
type stateObserver interface {
	// Applied is called with the service's lock held, before any client gets the entry's result. It must
	// neither change nor keep the state.
	Applied(raft.CommitEntry, store.Applied, *store.Store)
}

func (s *KVService) showState(entry raft.CommitEntry, applied store.Applied) {
	if observer, ok := s.raft.(stateObserver); ok {
		observer.Applied(entry, applied, s.replica.Store())
	}
}

func openRaft(config server.NodeConfig, _ *KVService) (Engine, error) {
	config.ShareCommands = true // the service never changes an encoded command
	return server.Open(config)
}

// StateAfter waits until the entry at index has been applied, and returns a copy of the state.
// It is for an Engine that decides by itself when to take a snapshot. The only error is
// server.ErrStopped.
func (s *KVService) StateAfter(index raft.Index) (replica.Snapshot, error) {
	if s.awaitApplied(context.Background(), index) != nil {
		return replica.Snapshot{}, server.ErrStopped
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replica.Snapshot(), nil
}

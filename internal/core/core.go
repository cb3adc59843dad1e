// Package core lets the simulator and the stories run any of our Raft algorithms.
//
// There are two types here: [Core] is the algorithm of one server, and [New] starts a Core.
// Package raft implements Core. Package internal/parts adapts the tutorial's parts.
package core

import "raftkv/raft"

// Core is the algorithm of one server. Only one goroutine can use it at a time.
//
// A Core can also have these methods of [raft.ConsensusModule]:
//
//	Progress(peer raft.ServerID) (next, match raft.Index, ok bool)
//	Configuration() raft.Configuration
//
// With Progress, the invariants also check what a leader knows of its followers. With
// Configuration, the simulator can change the members.
type Core interface {
	// Step handles one event and returns what the server must do now.
	Step(raft.Event) raft.Effects

	// Status returns the present state. A core without a log or a disk leaves their
	// fields at 0.
	Status() raft.Status

	// Entry returns the entry at an index. ok is false if there is none.
	Entry(raft.Index) (e raft.LogEntry, ok bool)
}

// New starts the algorithm of a server with the state of its disk. The effects start its
// timers.
type New func(raft.Config, raft.PersistentState) (Core, raft.Effects, error)

// Raft is the New of package raft.
func Raft(config raft.Config, saved raft.PersistentState) (Core, raft.Effects, error) {
	cm, effects, err := raft.NewConsensusModule(config, saved)
	if err != nil {
		return nil, raft.Effects{}, err // a nil cm in a Core would not be nil
	}
	return cm, effects, nil
}

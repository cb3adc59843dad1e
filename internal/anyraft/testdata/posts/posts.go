// Package posts gives package core an interface of the kind that the posts have.
package posts

import (
	"errors"

	"ours/core"
)

// CommitEntry is a committed command.
type CommitEntry struct{ Command any }

// Server has no network.
type Server struct{ Name string }

// Call sends nothing.
func (s *Server) Call(id int, method string, args, reply any) error { return errors.New("no network") }

// Storage is a disk.
type Storage struct{ state []byte }

// NewMapStorage returns an empty disk.
func NewMapStorage() *Storage { return &Storage{} }

// ConsensusModule is one server.
type ConsensusModule struct {
	id int
	*core.Node
}

// NewConsensusModule starts a server.
func NewConsensusModule(id int, peers []int, server *Server, disk *Storage, ready <-chan any, commits chan<- CommitEntry) *ConsensusModule {
	<-ready
	return &ConsensusModule{id, core.New(core.World{
		Me: id, Peers: peers,
		Call: func(to int, method string, args, reply any) bool {
			return server.Call(to, "ConsensusModule."+method, args, reply) == nil
		},
		Save:  func(state, _ []byte) { disk.state = state },
		Apply: func(_ int, command any, _ []byte) { commits <- CommitEntry{command} },
	}, disk.state, nil)}
}

// Report returns the state.
func (cm *ConsensusModule) Report() (id, term int, leads bool) {
	term, leads = cm.State()
	return cm.id, term, leads
}

// Submit takes numbers only.
func (cm *ConsensusModule) Submit(command any) bool {
	_, _, ok := cm.Node.Submit(command.(int))
	return ok
}

// RequestVote is a handler.
func (cm *ConsensusModule) RequestVote(args core.VoteArgs, reply *core.VoteReply) error {
	*reply = cm.Vote(args)
	return nil
}

// AppendEntries is a handler.
func (cm *ConsensusModule) AppendEntries(args core.AppendArgs, reply *core.AppendReply) error {
	*reply = cm.Append(args)
	return nil
}

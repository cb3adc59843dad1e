package kvservice

import (
	"time"

	"raftkv/raft"
	"raftkv/raft/loop"
)

// viewer is a Raft that shows the view of its loop, as raft/server does. On another engine the
// service knows nothing about its peers but their connections.
type viewer interface {
	View() (view *loop.View, now time.Duration)
}

// silent reports whether this server leads and knows that a member has not responded recently.
func (s *KVService) silent(id raft.ServerID) bool {
	engine, ok := s.raft.(viewer)
	if !ok {
		return false
	}
	view, now := engine.View()
	return view.Silent(id, now)
}

package server

import "raftkv/raft"

// SendReadIndex is [Server.AskReadIndex] with a channel for the answer. The channel must have a free
// buffer slot for the answer. If the server stops first, there may be no answer.
//
// Deprecated: use [Server.AskReadIndex].
func (s *Server) SendReadIndex(answers chan<- raft.Answer) error {
	return s.AskReadIndex(func(a raft.Answer) { answers <- a })
}

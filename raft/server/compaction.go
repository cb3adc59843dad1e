package server

import "raftkv/raft"

// To remove a snapshot of a gigabyte, a file system can take longer than an election timeout.
// Nothing relies on the removal, so the loop does not wait for it.

// Compact leaves the index to compact. Indexes only grow, so it replaces one that still waits.
func (h host) Compact(index raft.Index) error {
	select {
	case <-h.s.compactions:
	default:
	}
	h.s.compactions <- index // there is room: only the loop sends
	return nil
}

// compact removes the files that the module no longer needs. To be late is safe: then the
// storage only keeps more.
func (s *Server) compact() {
	for index := range s.compactions {
		if err := s.config.Storage.Compact(index); err != nil {
			s.fail(err)
			return
		}
	}
}

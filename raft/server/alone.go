package server

import (
	"slices"
	"time"

	"raftkv/raft"
)

// The protocol cannot carry an empty snapshot, or a command that is larger than a frame. The only member
// of a cluster sends nothing, so it accepts both. If a later member needs such data, the log says what to do.

// alone reports whether the configuration has no other member, learners included.
func (s *Server) alone() bool { return s.aloneIn(s.view.Load().Configuration) }

func (s *Server) aloneIn(c raft.Configuration) bool {
	members := c.Members()
	return len(members) == 1 && members[0] == s.config.Raft.ID
}

// movesLogForward reports whether a snapshot is a complete description of a state after the end of the
// log, such as an imported state. Another member could have other entries at those indexes.
func (s *Server) movesLogForward(snapshot raft.Snapshot) bool {
	now := s.Status()
	return snapshot.Index > now.LastIndex && snapshot.Term > 0 && snapshot.Term <= now.Term && s.aloneIn(snapshot.Configuration) && s.alone()
}

// tooLarge reports whether the transport cannot carry a command.
func (s *Server) tooLarge(command []byte) bool {
	limit := s.maxCommand.Load()
	return limit > 0 && int64(len(command)) > limit
}

// dropUnsendable logs why a follower cannot catch up, and drops a command that is too large. It also drops
// the entries after that command. The follower would reject them, and the leader would at once try again.
func (s *Server) dropUnsendable(messages []raft.Message) []raft.Message {
	var stuck []raft.ServerID
	return slices.DeleteFunc(messages, func(m raft.Message) bool {
		switch args := m.Body.(type) {
		case raft.AppendEntriesArgs:
			if len(args.Entries) > 0 && s.tooLarge(args.Entries[0].Command) { // such an entry begins its own batch
				s.logUnsendable("a command that is too large to send", m.To, args.PrevLogIndex+1)
				stuck = append(stuck, m.To)
			}
			return len(args.Entries) > 0 && slices.Contains(stuck, m.To)
		case raft.InstallSnapshotArgs:
			if args.Snapshot.Size == 0 {
				s.logUnsendable("an empty snapshot, which cannot be sent", m.To, args.Snapshot.Index)
			}
		}
		return false
	})
}

// logUnsendable logs at most one line a minute.
func (s *Server) logUnsendable(cause string, to raft.ServerID, index raft.Index) {
	if time.Since(s.lastUnsendable) < time.Minute {
		return
	}
	s.lastUnsendable = time.Now()
	// The removal is necessary, because a leader keeps the entries and the snapshot that a member is waiting for.
	s.config.Logger.Error("a server cannot catch up, because it needs "+cause+
		": remove that server, take a snapshot of at least one byte at a later index, and add the server again",
		"server", uint64(to), "index", uint64(index))
}

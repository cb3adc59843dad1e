package transport

import "raftkv/raft"

// MaxCommandBytes returns the size of the largest command that fits into a frame.
func (e *endpoint) MaxCommandBytes() int {
	empty := outgoing{kind: messageFrame, message: raft.Message{Body: raft.AppendEntriesArgs{Entries: make([]raft.LogEntry, 1)}}}
	return e.cfg.MaxFrameBytes - (empty.size() - frameHeader)
}

package kvservice

import (
	"context"
	"sync/atomic"

	"raftkv/api"
	"raftkv/kvservice/store"
)

// logInMemory tracks the size of the log since the last snapshot. Raft holds these entries in memory,
// and can drop them only when the next snapshot is stored. Writing that snapshot takes time, and the
// log keeps growing meanwhile. So if the log reaches logLimit, new commands wait for the snapshot. This
// is back pressure: without it, fast writes and a slow disk would use up the memory.
type logInMemory struct {
	bytes   atomic.Uint64                 // the size of the commands applied since the last snapshot
	writing atomic.Pointer[chan struct{}] // closed when the snapshot in progress ends; nil if there is none
}

// beginSnapshot notes that a snapshot of the current state is being written. The caller must call the
// returned function when the snapshot is stored or has failed. If the snapshot is stored, the commands
// that it includes are subtracted from l.bytes.
func (l *logInMemory) beginSnapshot() (end func(stored bool)) {
	included, ended := l.bytes.Load(), make(chan struct{})
	l.writing.Store(&ended)
	return func(stored bool) {
		if stored {
			l.bytes.Add(-included)
		}
		l.writing.Store(nil)
		close(ended)
	}
}

// awaitLogMemory blocks a command while the log is at its memory limit and a snapshot is being written.
// It returns nil if the command can go on, and otherwise the answer for the client.
//
// If no snapshot is in progress, or the snapshot fails, the command goes on although the log is over
// its limit. Snapshots usually fail because the disk is full, and then the deletes that free disk space
// must get through.
func (s *KVService) awaitLogMemory(ctx context.Context, command *store.Command) (refusal api.Response) {
	limit := logLimit(s.config.MemoryBytes)
	if limit == 0 || s.log.bytes.Load() < limit {
		return nil
	}
	ended := s.log.writing.Load()
	if ended == nil {
		return nil
	}
	diskFullAnswers := s.diskFullAnswers.Load()
	select {
	case <-*ended:
		return s.refuseOvertaken(command, diskFullAnswers)
	case <-ctx.Done():
		return s.refuse(api.StatusBusy,
			"the log has reached its memory limit, and the server is waiting for a snapshot to shorten it; this attempt did nothing; try again after a pause")
	}
}

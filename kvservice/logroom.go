package kvservice

import (
	"context"
	"sync/atomic"

	"raftkv/api"
	"raftkv/kvservice/store"
)

// logInMemory counts the log since the last snapshot, which Raft holds in memory. It grows while the
// next snapshot is written. If it reaches its budget, commands wait until that snapshot is stored.
type logInMemory struct {
	bytes   atomic.Uint64                 // of the commands that were applied since the last snapshot
	writing atomic.Pointer[chan struct{}] // closed when the snapshot ends; nil if none is being written
}

// beginSnapshot notes that a snapshot of the present state is being written. Call end when it ends.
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

// awaitLogRoom waits while the log is at its budget and a snapshot is about to shorten it. If
// snapshots fail, commands go on: a full disk needs the deletes.
func (s *KVService) awaitLogRoom(ctx context.Context, command *store.Command) (refusal api.Response) {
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

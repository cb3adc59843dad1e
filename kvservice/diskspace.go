package kvservice

import (
	"math"
	"sync/atomic"
	"time"
)

// If a server has no disk space for its log, it stops. So the leader refuses writes that store more
// while it and a majority still have space: for the log of deletes, and for the next snapshot. Package
// replica decides that. This file only looks at the disk.
const reservedLog = 64 << 20

// roomCheck is how often a server looks. Meanwhile its writes take much less than reservedLog.
const roomCheck = 100 * time.Millisecond

// diskSpace is what the server has found lately.
type diskSpace struct {
	next  atomic.Int64 // when to look again, as time since start
	known atomic.Bool
	left  atomic.Int64 // the free bytes less reservedLog
}

// lookAtDisk asks how much is free, if that is due. It can be slow, so the lock must not be held.
func (s *KVService) lookAtDisk(now time.Duration) {
	next := s.disk.next.Load()
	if int64(now) >= next && s.disk.next.CompareAndSwap(next, int64(now+roomCheck)) {
		free, known := s.raft.FreeBytes()
		s.disk.left.Store(int64(min(free, math.MaxInt64)) - reservedLog)
		s.disk.known.Store(known)
	}
}

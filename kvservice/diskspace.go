package kvservice

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"raftkv/api"
	"raftkv/raft"
)

// If a server has no disk space for its log, it stops. So the leader refuses writes that store more
// while it and a majority still have space: for the log of deletes, and for the next snapshot. Package
// replica decides that. This file looks at the disk, and frees space on request.
const reservedLog = 64 << 20

// roomCheck is how often a server looks. Meanwhile its writes take much less than reservedLog.
const roomCheck = 100 * time.Millisecond

// diskSpace is what the server has found lately.
type diskSpace struct {
	next  atomic.Int64 // when to look again, as time since start
	known atomic.Bool
	left  atomic.Int64 // the free bytes less reservedLog, plus snapshotCredit

	writing  atomic.Int64 // the bytes that the running snapshot has written
	stored   atomic.Int64 // the size of the last snapshot
	storedAt atomic.Int64 // as time since start
}

// removalTime is how long a server expects the removal of an old snapshot to take.
const removalTime = time.Second

// Write counts the bytes of the running snapshot.
func (d *diskSpace) Write(b []byte) (int, error) {
	d.writing.Add(int64(len(b)))
	return len(b), nil
}

// endSnapshot notes that the running snapshot was stored with this size; 0 means that it was not.
func (d *diskSpace) endSnapshot(size uint64, now time.Duration) {
	d.storedAt.Store(int64(now))
	d.stored.Store(int64(size))
	d.writing.Store(0)
}

// snapshotCredit returns how much of the space that is reserved for a snapshot is in use for one. That
// space must count as free, or it would be reserved twice. left is the free bytes less reservedLog.
func (d *diskSpace) snapshotCredit(left int64, now time.Duration) int64 {
	if left < 0 {
		return 0 // the log's reserve must really be free
	}
	credit := d.writing.Load()
	if now < time.Duration(d.storedAt.Load())+removalTime {
		// The oldest snapshot may or may not be gone yet, so only make up for a drop in free space.
		credit = max(credit, min(d.stored.Load(), d.left.Load()-left))
	}
	return credit
}

// lookAtDisk asks how much is free, if that is due. It can be slow, so the lock must not be held.
func (s *KVService) lookAtDisk(now time.Duration) {
	next := s.disk.next.Load()
	if int64(now) >= next && s.disk.next.CompareAndSwap(next, int64(now+roomCheck)) {
		free, known := s.raft.FreeBytes()
		left := int64(min(free, math.MaxInt64/2)) - reservedLog
		s.disk.left.Store(left + s.disk.snapshotCredit(left, now))
		s.disk.known.Store(known)
	}
}

// takeAndFreeDisk is TakeSnapshot for an operator. A server keeps two snapshots and the log between them,
// so deleted keys leave the disk only with the second snapshot. If disk space is short, it takes both.
func (s *KVService) takeAndFreeDisk(ctx context.Context) (raft.Index, uint64, error) {
	s.lookAtDisk(s.now())
	var short bool // with a margin, because writes in flight need space, too
	s.locked(func() {
		short = s.disk.known.Load() && s.disk.left.Load() < int64(s.replica.Store().Bytes())+reservedLog
	})
	if short && s.advanceLog(ctx) { // then a follower, too, has applied the deletes
		if index, size, err := s.TakeSnapshot(ctx); err != nil || !s.advanceLog(ctx) {
			return index, size, err
		}
	}
	return s.TakeSnapshot(ctx)
}

// advanceLog puts a read into the log, because a new snapshot needs a new index. It reports whether
// this server has applied that entry in time.
func (s *KVService) advanceLog(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*confirmTime)
	defer cancel()
	read := &request{
		endpoint: forwarded[api.PathGet], id: "snapshot", body: []byte(`{"Key":"snapshot","Consistency":"log"}`),
		reservation: reservation{capacity: s.capacity},
	}
	defer read.release()
	return s.dispatch(ctx, read).Status == api.StatusOK && s.awaitFresh(ctx, api.ConsistencyLinearizable) == nil
}

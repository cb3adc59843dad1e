package kvservice

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"raftkv/api"
	"raftkv/kvservice/store"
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
	received atomic.Int64 // the same for a snapshot from the leader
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
	d.noteStored(size, now)
	d.writing.Store(0)
}

// noteStored notes a new snapshot, which will soon replace the oldest one.
func (d *diskSpace) noteStored(size uint64, now time.Duration) {
	d.storedAt.Store(int64(now))
	d.stored.Store(int64(size))
}

// removing reports whether the oldest snapshot can still be on the disk, although it is not needed.
func (d *diskSpace) removing(now time.Duration) bool {
	return now < time.Duration(d.storedAt.Load())+removalTime
}

// snapshotCredit returns how much of the space that is reserved for a snapshot is in use for one. That
// space must count as free, or it would be reserved twice. left is the free bytes less reservedLog.
func (d *diskSpace) snapshotCredit(left int64, now time.Duration) int64 {
	if left < 0 {
		return 0 // the log's reserve must really be free
	}
	credit := max(d.writing.Load(), d.received.Load())
	if d.removing(now) {
		// The oldest snapshot may or may not be gone yet, so only make up for a drop in free space.
		credit = max(credit, min(d.stored.Load(), d.left.Load()-left))
	}
	return credit
}

// lookAtDisk asks how much is free, if that is due. It can be slow, so the lock must not be held.
func (s *KVService) lookAtDisk(now time.Duration) {
	next := s.disk.next.Load()
	if int64(now) >= next && s.disk.next.CompareAndSwap(next, int64(now+roomCheck)) {
		left, known := s.diskLeft()
		if engine, ok := s.raft.(snapshotReceiver); ok {
			s.disk.received.Store(int64(engine.ReceivedBytes()))
		}
		s.disk.left.Store(left + s.disk.snapshotCredit(left, now))
		s.disk.known.Store(known)
	}
}

// diskLeft returns the free bytes less reservedLog.
func (s *KVService) diskLeft() (left int64, known bool) {
	free, known := s.raft.FreeBytes()
	return int64(min(free, math.MaxInt64/2)) - reservedLog, known
}

// takeAndFreeDisk is TakeSnapshot for an operator. A server keeps two snapshots and the log between them,
// so deleted keys leave the disk only with the second snapshot. If disk space is short, it takes both,
// if both fit.
func (s *KVService) takeAndFreeDisk(ctx context.Context) (raft.Index, uint64, error) {
	s.lookAtDisk(s.now())
	var short bool // with a margin, because writes in flight need space, too
	s.locked(func() {
		short = s.disk.known.Load() && s.disk.left.Load() < int64(s.replica.Store().Bytes())+reservedLog
	})
	twice := short && s.advanceLog(ctx) // then a follower, too, has applied the deletes
	index, size, err := s.takeSnapshot(ctx, s.checkSpace)
	if err != nil || !twice || !s.advanceLog(ctx) {
		return index, size, err
	}
	secondIndex, secondSize, err := s.takeSnapshot(ctx, s.checkSpace)
	if errors.Is(err, errNoSpace) {
		s.config.Logger.Warn("only one of the two snapshots was replaced, so deleted keys still take disk space", "err", err)
		return index, size, nil
	}
	return secondIndex, secondSize, err
}

var errNoSpace = errors.New("the snapshot would use the disk space that is reserved for the log")

// checkSpace returns errNoSpace if a snapshot of state does not fit beside the log's reserve.
//
// There is one exception, because otherwise a server that has reached its reserve could never free any
// space: if two such snapshots are at most half of the present files, a snapshot can borrow half of the
// reserve. The other half is enough for two segments of the log.
func (s *KVService) checkSpace(state *store.Store) error {
	if left, known := s.diskLeft(); !known || left >= int64(state.Bytes())+reservedLog {
		return nil
	}
	var size counter // state.Bytes is the size in memory, which can be much larger
	if err := state.WriteSnapshot(untilStop{s, &size}); err != nil {
		return err
	}
	for {
		left, _ := s.diskLeft()
		if log, snapshots := s.raft.DiskBytes(); 4*uint64(size) <= log+snapshots {
			left += reservedLog / 2
		}
		if left >= int64(size) {
			return nil
		}
		if !s.disk.removing(s.now()) {
			return fmt.Errorf("%w; free %d bytes on its disk, or delete more keys", errNoSpace, int64(size)-left)
		}
		time.Sleep(roomCheck)
	}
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

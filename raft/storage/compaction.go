package storage

import (
	"errors"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"syscall"

	"raftkv/internal/kv/disk"
	"raftkv/raft"
)

// logSegment is a segment of the log, with the lowest index of the entries that
// were written to it. The log up to this index may need earlier segments:
//
//	log-1  1 2 3 4      lowest 1
//	log-2  5 6 7        lowest 5
//	log-3  4 5 6 7 8    lowest 4: entries 4 to 7 were overwritten
//	log-4               lowest noEntry
//
// If the log up to 4 can be removed, log-1 and log-2 can go. So one number for
// each segment is enough, and Save costs the same for a long log.
type logSegment struct {
	sequence uint64
	lowest   raft.Index
	bytes    int64 // of its file
}

const (
	noEntry raft.Index = math.MaxUint64 // no entry yet

	// The segment has a Reset, so the log needs no earlier segment.
	anyIndex raft.Index = 0
)

// logSegments are in order. The last one is written to.
type logSegments []logSegment

// wrote records that entries from this index on were written, or a Reset
// (anyIndex).
func (l logSegments) wrote(index raft.Index) {
	last := &l[len(l)-1]
	last.lowest = min(last.lowest, index)
}

// unneeded returns how many segments can be removed from the front if the log up
// to an index is not needed. The first entry that remains only tells the term at
// its index. So that index must also be one that is not needed.
func (l logSegments) unneeded(upTo raft.Index) (n int) {
	for i := 1; i < len(l); i++ {
		if l[i].lowest <= upTo {
			n = i
		}
	}
	return n
}

// Compact removes segments from the beginning of the log, and then snapshots.
//
// A crash may come between any two removals. Each removal is durable before the
// next, so the log never has a hole. Term and vote are not lost, because every
// batch begins with them, and a later batch always remains.
//
// If a file cannot be removed although the disk works, Compact returns nil, Warnings names the file, and the
// next call tries again. That happens on Windows while another program has the file open.
func (s *FileStorage) Compact(upTo raft.Index) error { return s.remove(upTo, upTo, nil) }

// PruneSnapshots removes the snapshots before an index, except the listed ones, the two newest,
// and those that are open. The log stays, except for segments that an earlier Compact kept only for
// the older of two snapshots. Errors are final, as for Save.
func (s *FileStorage) PruneSnapshots(before raft.Index, except []raft.Index) error {
	return s.remove(0, before, except)
}

// remove removes the log up to upTo, and the snapshots as PruneSnapshots says.
func (s *FileStorage) remove(upTo, before raft.Index, except []raft.Index) error {
	s.compacting.Lock()
	defer s.compacting.Unlock()

	if upTo != 0 {
		s.compactTo = upTo
	}
	segments, kept, err := s.forget(s.compactTo, before, except)
	if err != nil {
		return err
	}
	s.unneeded = append(s.unneeded, segments...)
	var stuck []string
	err = s.removeSegments(&stuck)
	if err == nil {
		err = s.removeSnapshots(kept, &stuck)
	}
	if err != nil {
		return s.lockAndFail(err)
	}
	s.stuck.Store(&stuck)
	s.countStuckBytes()
	return nil
}

// removeSegments removes the unneeded segments in order. If one of them stays, so do all later ones,
// because the next start would take a hole in the log for damage.
func (s *FileStorage) removeSegments(stuck *[]string) error {
	for len(s.unneeded) > 0 {
		gone, err := s.tryRemove(segmentName(s.unneeded[0].sequence), stuck)
		if err == nil {
			err = s.fs.SyncDir(s.dir)
		}
		if err != nil || !gone {
			return err
		}
		s.unneeded = s.unneeded[1:]
	}
	return nil
}

// tryRemove removes a file that is not needed. A file that stays does no harm, so the only error is that of a
// broken disk. After any other failure, tryRemove adds a warning to stuck. Windows has no EIO, so there a broken
// disk causes only that warning, and the next write stops the server.
func (s *FileStorage) tryRemove(name string, stuck *[]string) (gone bool, err error) {
	switch err := s.fs.Remove(filepath.Join(s.dir, name)); {
	case err == nil, errors.Is(err, fs.ErrNotExist):
		return true, nil
	case errors.Is(err, syscall.EIO):
		return false, err
	default:
		*stuck = append(*stuck, err.Error())
		return false, nil
	}
}

// forget decides what Compact removes and takes it off the lists in memory. It
// returns the segments to remove and the indexes of the snapshots to keep.
func (s *FileStorage) forget(upTo, before raft.Index, except []raft.Index) (segments logSegments, kept []raft.Index, err error) {
	p := &s.snapshots
	p.reading.Lock()
	defer p.reading.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return nil, nil, s.err
	}
	indexes := make([]raft.Index, len(p.stored))
	for i, stored := range p.stored {
		indexes[i] = stored.Index
	}
	n := 0
	if upTo != 0 {
		n = s.segments.unneeded(keepFrom(indexes, upTo))
	}
	segments, s.segments = slices.Clone(s.segments[:n]), slices.Clone(s.segments[n:])

	var stay []*storedSnapshot
	for i, stored := range p.stored {
		if stored.readers > 0 || keeps(indexes, i, before) || slices.Contains(except, stored.Index) {
			stay, kept = append(stay, stored), append(kept, stored.Index)
		} else {
			s.unneededSnapshots = append(s.unneededSnapshots, stored)
		}
	}
	if len(stay) < len(p.stored) {
		p.closeFile()
	}
	p.stored = stay
	s.countBytes()
	return segments, kept, nil
}

// removeSnapshots removes the files of the snapshots that are not kept. Newer
// files stay: a snapshot that was stored just now, or a damaged one, which shows
// that something was lost.
func (s *FileStorage) removeSnapshots(kept []raft.Index, stuck *[]string) error {
	names, err := s.fs.ReadDir(s.dir)
	if err != nil {
		return err
	}
	removed := false
	var stay []raft.Index
	for _, index := range snapshotIndexes(names) {
		if len(kept) == 0 || index > kept[len(kept)-1] {
			break
		}
		if slices.Contains(kept, index) {
			continue
		}
		gone, err := s.tryRemove(snapshotName(index), stuck)
		if err != nil {
			return err
		}
		if !gone {
			stay = append(stay, index)
		}
		removed = true
	}
	s.unneededSnapshots = slices.DeleteFunc(s.unneededSnapshots, func(u *storedSnapshot) bool { return !slices.Contains(stay, u.Index) })
	if !removed {
		return nil
	}
	return s.fs.SyncDir(s.dir)
}

// Sizes returns how many bytes the log and the snapshots take on the disk, with the files that could not
// be removed. Unfinished and damaged snapshots do not count. It waits for no lock and opens no file: Windows
// could not remove an open one.
func (s *FileStorage) Sizes() (log, snapshots uint64) {
	return s.logBytes.Load() + s.stuckLogBytes.Load(), s.snapshotBytes.Load() + s.stuckSnapshotBytes.Load()
}

// countBytes updates what Sizes returns. The caller holds mu.
func (s *FileStorage) countBytes() {
	log, snapshots := bytesOf(s.segments, s.snapshots.stored)
	s.logBytes.Store(log)
	s.snapshotBytes.Store(snapshots)
}

// countStuckBytes does the same for the files that could not be removed. The caller holds compacting.
func (s *FileStorage) countStuckBytes() {
	log, snapshots := bytesOf(s.unneeded, s.unneededSnapshots)
	s.stuckLogBytes.Store(log)
	s.stuckSnapshotBytes.Store(snapshots)
}

func bytesOf(segments logSegments, stored []*storedSnapshot) (log, snapshots uint64) {
	for _, segment := range segments {
		log += uint64(segment.bytes)
	}
	for _, snapshot := range stored {
		snapshots += uint64(snapshot.dataAt) + snapshot.Size
	}
	return log, snapshots
}

// FreeBytes returns how much room the disk has left. ok is false if the system does
// not say it.
func (s *FileStorage) FreeBytes() (free uint64, ok bool) {
	if own, ok := s.fs.(interface{ FreeBytes() (uint64, bool) }); ok {
		return own.FreeBytes()
	}
	return disk.Free(s.dir)
}

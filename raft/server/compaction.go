package server

import (
	"slices"

	"raftkv/raft"
)

// A file system can take longer than an election timeout to remove a snapshot of a gigabyte. Nothing
// depends on the removal, so background goroutines do it, and the loop that runs the consensus module
// does not wait for them.

// Compact passes the index to the goroutine that runs Server.compact. Indexes only grow, so the new
// index replaces an index that is still waiting.
func (h host) Compact(index raft.Index) error {
	replace(h.s.compactions, index)
	return nil
}

// replace makes v the only value in a channel of capacity 1.
func replace[T any](waiting chan T, v T) {
	select {
	case <-waiting:
	default:
	}
	waiting <- v // cannot block, because only the loop sends
}

// compact removes the files that the module no longer needs. A delay is safe, because the storage then
// only keeps more than necessary.
func (s *Server) compact() {
	warn := s.removalWarner()
	for index := range s.compactions {
		if err := s.config.Storage.Compact(index); err != nil {
			s.fail(err)
			return
		}
		warn()
	}
}

// removalWarner returns a function that logs the warnings that the storage has got since the previous call.
// They name old files that could not be removed.
func (s *Server) removalWarner() func() {
	files, ok := s.config.Storage.(interface{ Warnings() []string })
	if !ok {
		return func() {}
	}
	known := files.Warnings()
	return func() {
		warnings := files.Warnings()
		for _, warning := range warnings {
			if !slices.Contains(known, warning) {
				s.config.Logger.Warn("an old file cannot be removed; the server tries again after the next snapshot", "err", warning)
			}
		}
		known = warnings
	}
}

// snapshotPruner is a storage that can remove snapshots without shortening the log. Both
// implementations in package storage have this method.
type snapshotPruner interface {
	PruneSnapshots(before raft.Index, except []raft.Index) error
}

// pruneSnapshots removes the snapshots that are no longer needed. Compact alone is not enough: as long
// as the log is no larger than TrailingBytes (how much of the log a snapshot leaves in place for slow
// followers), the log is not shortened, and each TakeSnapshot would leave another snapshot file on the
// disk.
func (s *Server) pruneSnapshots() {
	pruner, ok := s.config.Storage.(snapshotPruner)
	if !ok {
		return
	}
	warn := s.removalWarner()
	for needed := range s.needed {
		err := pruner.PruneSnapshots(needed.From, needed.Sending)
		if err == nil && s.diskIsTight() {
			// The trailing entries can keep a whole segment on the disk, and if the store refuses writes for
			// lack of space, they trail for ever. The module has them in memory, and a restart needs only the snapshots.
			err = s.config.Storage.Compact(slices.Min(append([]raft.Index{needed.From}, needed.Sending...)))
		}
		if err != nil {
			s.fail(err)
			return
		}
		warn()
	}
}

// tightDisk is the free space in bytes below which a server keeps no trailing entries on its disk. It is
// twice what kvservice reserves for the log.
const tightDisk = 128 << 20

func (s *Server) diskIsTight() bool {
	files, ok := s.config.Storage.(interface{ FreeBytes() (uint64, bool) })
	if !ok {
		return false
	}
	free, known := files.FreeBytes()
	return known && free < tightDisk
}

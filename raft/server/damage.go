package server

import (
	"errors"

	"raftkv/raft"
	"raftkv/raft/loop"
	"raftkv/raft/storage"
)

// SnapshotDamaged reports whether this server has found its newest snapshot damaged while it
// sent the snapshot to a follower. Only the state machine can write a replacement, so call
// TakeSnapshot, even if the state has not changed. Until then that follower cannot catch up.
func (s *Server) SnapshotDamaged() bool {
	damaged := raft.Index(s.damaged.Load())
	return damaged != 0 && damaged >= s.Status().SnapshotIndex
}

// noteReplacement makes SnapshotDamaged false again if the snapshot that was just stored is at least as
// new as the damaged snapshot.
func (s *Server) noteReplacement(stored raft.Snapshot) {
	if damaged := s.damaged.Load(); uint64(stored.Index) >= damaged {
		s.damaged.CompareAndSwap(damaged, 0)
	}
}

// watchedStorage wraps the storage that the loop uses. If a snapshot is damaged or missing when the
// loop reads it for a follower, watchedStorage reports that to the consensus module.
type watchedStorage struct {
	storage.Storage
	s *Server
}

func (w watchedStorage) ReadSnapshot(snapshot raft.Snapshot, offset uint64, b []byte) error {
	err := w.Storage.ReadSnapshot(snapshot, offset, b)
	_, damaged := errors.AsType[*storage.CorruptError](err)
	if damaged {
		w.s.config.Logger.Error("a snapshot is damaged and will be replaced: check the disk of this server",
			"id", uint64(w.s.config.Raft.ID), "index", uint64(snapshot.Index), "damage", err)
		// Damage in an older snapshot must not hide that the newest snapshot needs a replacement.
		w.s.damaged.Store(max(w.s.damaged.Load(), uint64(snapshot.Index)))
	}
	if damaged || errors.Is(err, storage.ErrNoSnapshot) {
		_ = w.s.inbox.add(func(in *loop.Waiting) error { in.AddDamaged(snapshot); return nil })
	}
	return err
}

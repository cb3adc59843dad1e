package server

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// RestoreDirectory creates config.Dir for a new cluster that begins with a backup, which is what
// StateMachine.Snapshot has written. config.Identity must come from [NewIdentity], with this server as the only
// member. Afterwards, always start the server with its [StoredIdentity], so that a missing directory cannot become
// an empty cluster. Add the other servers with [Machine.AddMember].
//
// RestoreDirectory first restores the backup into empty, so a backup that the program refuses creates nothing.
// That is the only check, because a backup has no checksum. If the directory is not empty, the error is
// storage.ErrInUse. After any error or a crash, try again with a new directory.
func RestoreDirectory[R any](config NodeConfig, empty StateMachine[R], backup io.ReadSeeker) error {
	identity := config.Identity
	if len(identity.Members) != 1 {
		return fmt.Errorf("%w: the identity has %d members, but a restored cluster begins with one, and the others join it",
			raft.ErrConfig, len(identity.Members))
	}
	if err := checkAddress(identity.Members[0]); err != nil {
		return err
	}
	identity.Cluster = drawClusterID(identity.Cluster) // so that no server of the old cluster can take part
	fsys, err := config.fileSystem()
	if err != nil {
		return err
	}
	snapshot, err := checkBackup(empty, backup)
	if err != nil {
		return fmt.Errorf("cannot restore the backup: %w", err)
	}
	if _, err := backup.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return storage.Restore(config.Dir, storage.Options{FS: fsys, Identity: identity, SegmentBytes: config.SegmentBytes}, snapshot, backup)
}

// checkBackup restores a backup into a state, and describes it as the first snapshot of a cluster.
func checkBackup[R any](empty StateMachine[R], backup io.ReadSeeker) (raft.Snapshot, error) {
	size, err := backup.Seek(0, io.SeekEnd)
	if err != nil {
		return raft.Snapshot{}, err
	}
	if size == 0 {
		return raft.Snapshot{}, errors.New("it is empty")
	}
	if _, err := backup.Seek(0, io.SeekStart); err != nil {
		return raft.Snapshot{}, err
	}
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	if err := restore(empty, io.TeeReader(backup, sum)); err != nil {
		return raft.Snapshot{}, err
	}
	return raft.Snapshot{Index: 1, Term: 1, Size: uint64(size), Checksum: sum.Sum32()}, nil
}

// Rescue rebuilds a state from the data directory of a stopped server, even one from which no server could start,
// and returns the position of its last entry. It needs the server's Dir, FS and SegmentBytes, and changes nothing.
//
// The state can lack acknowledged commands, and can include uncommitted ones, so use it only if the cluster has lost
// its majority for good. Show the warnings to the operator: each names a damaged file, or says that commands may be missing.
func Rescue[R any](config NodeConfig, empty StateMachine[R]) (last raft.LogPosition, warnings []string, err error) {
	options := storage.Options{FS: config.FS, SegmentBytes: config.SegmentBytes}
	warnings, err = storage.Salvage(config.Dir, options, func(saved raft.PersistentState, snapshot io.Reader) error {
		if snapshot != nil {
			if err := restore(empty, snapshot); err != nil {
				return fmt.Errorf("cannot restore the snapshot of index %d: %w", saved.Snapshot.Index, err)
			}
		}
		last = raft.LogPosition{Index: saved.Snapshot.Index, Term: saved.Snapshot.Term}
		for _, e := range saved.Entries[saved.Snapshot.Index-saved.Start.Index:] {
			last = raft.LogPosition{Index: last.Index + 1, Term: e.Term}
			if e.Kind == raft.EntryCommand {
				empty.Apply(e.Command)
			}
		}
		return nil
	})
	return last, warnings, err
}

package storage

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"raftkv/internal/kv/disk"
	"raftkv/raft"
)

// ReadStopped reads the data directory of a stopped server, and calls the function read with the state
// from which the server would start. The argument snapshot yields the bytes of state.Snapshot, and is
// nil if there is no snapshot. Unlike Open, ReadStopped repairs nothing and creates no file, so it
// works on a disk that is full or read-only.
//
// If a server uses the directory, the error is ErrLocked. No server can start there until
// ReadStopped returns. The other errors are those of Open and of read.
func ReadStopped(dir string, read func(state raft.PersistentState, snapshot io.Reader) error) error {
	dir = disk.CleanDir(dir)
	return readLocked(OSFS{}, dir, func(names []string) (*directoryState, error) {
		_, store, err := readIdentity(OSFS{}, dir)
		if err != nil {
			return nil, err
		}
		return readState(OSFS{}, dir, names, store, nil)
	}, read)
}

// readLocked holds the lock of a directory while it passes the result of find to read.
func readLocked(fsys FS, dir string, find func(names []string) (*directoryState, error), read func(raft.PersistentState, io.Reader) error) (err error) {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	if slices.Contains(names, lockName) { // a running server has this file
		lock, lockErr := fsys.Lock(filepath.Join(dir, lockName))
		if errors.Is(lockErr, ErrLocked) {
			return fmt.Errorf("data directory %s %w", dir, ErrLocked)
		}
		if lockErr != nil {
			return lockErr
		}
		defer func() { err = errors.Join(err, lock.Close()) }()
		// List the directory again, because a server may have written to it until the lock became free.
		if names, err = fsys.ReadDir(dir); err != nil {
			return err
		}
	}
	f, err := find(names)
	if err != nil {
		return err
	}
	if len(f.snapshots) == 0 {
		return read(f.log.state, nil)
	}
	newest := f.snapshots[len(f.snapshots)-1]
	file, err := fsys.Open(newest.file)
	if err != nil {
		return err
	}
	return errors.Join(read(f.log.state, &snapshotReader{snapshot: newest, file: file}), file.Close())
}

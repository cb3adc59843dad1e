package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"raftkv/raft"
)

// lostEnd returns an error if the name of a snapshot shows that the log once went beyond last. last is
// at least the index of the newest undamaged snapshot, so an install that a crash has interrupted does
// not count. Nor does a sound header of another snapshot. own is false if the file is so damaged that it
// does not show the directory's store id.
func lostEnd(fsys FS, dir string, names []string, store raft.StoreID, last raft.Index) (lost *CorruptError, own bool) {
	for _, index := range slices.Backward(snapshotIndexes(names)) {
		if index <= last || own {
			break
		}
		_, err := readSnapshotHeader(fsys, dir, index, store)
		if damage, ok := errors.AsType[*CorruptError](err); ok && (damage.Offset == snapshotStoreAt || damage.Offset == snapshotIndexAt) {
			continue
		}
		own = storeOfSnapshot(fsys, dir, index) == store
		lost = &CorruptError{filepath.Join(dir, snapshotName(index)), 0,
			fmt.Sprintf("its name shows that the log went up to index %d, but the log ends at index %d", index, last)}
	}
	return lost, own
}

// storeOfSnapshot returns the store id in the header of a snapshot, unchecked, or zero if it cannot be read.
func storeOfSnapshot(fsys FS, dir string, index raft.Index) (store raft.StoreID) {
	f, err := fsys.Open(filepath.Join(dir, snapshotName(index)))
	if err != nil {
		return store
	}
	defer f.Close()
	if readFull(f, store[:], snapshotStoreAt) != nil {
		return raft.StoreID{}
	}
	return store
}

package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/url"
	"os"

	"raftkv/kvservice"
)

const whyKept = "is a backup of another cluster or of a later state"

// keepBackup copies the backup at path unless next supersedes it, and returns the name of the copy. After a wipe or
// a rollback, or if next comes from a server that lags or is damaged, the file can have the only copy of some writes.
//
// A rename would be cheaper, but it could move the file that a concurrent save has just put at path.
func keepBackup(path string, next kvservice.SnapshotHeader) (string, error) {
	old, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer old.Close()
	whole := func() io.Reader { return io.NewSectionReader(old, 0, math.MaxInt64) }
	header, _, err := kvservice.ReadSnapshotFile(whole())
	switch {
	case errors.Is(err, kvservice.ErrNoSnapshotFile):
		return "", nil
	case err != nil:
		return "", err
	case supersedes(next, header):
		return "", nil
	}
	name := path + "." + url.QueryEscape(header.Cluster)
	// Replace an earlier copy if this one is better, so that copies do not pile up when two clusters share a file.
	if !supersedesFile(whole(), name) {
		name = unusedName(name)
	}
	kept, err := createFile(name)
	if err != nil {
		return "", err
	}
	defer kept.discard()
	if _, err := io.Copy(kept, whole()); err != nil {
		return "", err
	}
	return name, kept.publish()
}

// unusedName returns the first of name, name.2, name.3 and so on that no file has.
func unusedName(name string) string {
	next := name
	for n := 2; ; n++ {
		if _, err := os.Lstat(next); err != nil { // creating the file reports any other error
			return next
		}
		next = fmt.Sprint(name, ".", n)
	}
}

// supersedesFile reports whether backup is intact, and supersedes a backup in the file with this name.
func supersedesFile(backup io.Reader, name string) bool {
	earlier, err := inspect(name)
	if err != nil {
		return false
	}
	later, err := inspectBytes(backup)
	return err == nil && supersedes(later.SnapshotHeader, earlier.SnapshotHeader)
}

// supersedes reports whether a can continue the history of b. The term alone does not show that, because a
// rolled-back cluster holds elections too. Nor does the index, because a backup from a data directory can end with
// entries that were never committed.
func supersedes(a, b kvservice.SnapshotHeader) bool {
	return a.Cluster == b.Cluster && a.Term >= b.Term && a.Index >= b.Index
}

package main

import (
	"io"
	"math"
	"net/url"
	"os"

	"raftkv/kvservice"
)

const whyKept = "is a backup of another cluster or of a later state"

// keepBackup copies the backup at path unless next supersedes it, and returns the name of the copy. Only a later
// backup of the same cluster does. After a wipe, or if next comes from a server that lags or is damaged, the file
// can have the only copy of some writes.
//
// A rename would be cheaper, but it could move the file that a concurrent save has just put at path.
func keepBackup(path string, next kvservice.SnapshotHeader) (string, error) {
	old, header := openIfNeeded(path, next)
	if old == nil {
		return "", nil
	}
	defer old.Close()
	whole := func() io.Reader { return io.NewSectionReader(old, 0, math.MaxInt64) }
	name := path + "." + url.QueryEscape(header.Cluster)
	if earlier, err := inspect(name); err == nil {
		if _, damage := inspectBytes(whole()); damage != nil || isLater(earlier.SnapshotHeader, header) {
			return name, nil // the earlier copy is the better backup
		}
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

// openIfNeeded opens the file at path if it begins like a backup that next does not supersede. Otherwise it returns nil.
func openIfNeeded(path string, next kvservice.SnapshotHeader) (*os.File, kvservice.SnapshotHeader) {
	file, err := os.Open(path)
	if err != nil {
		return nil, kvservice.SnapshotHeader{}
	}
	header, _, err := kvservice.ReadSnapshotFile(file)
	if err != nil || header.Cluster == next.Cluster && !isLater(header, next) {
		_ = file.Close() // it was only read
		return nil, header
	}
	return file, header
}

// isLater reports whether a is a later state of its cluster than b. As in an election, the term counts first,
// because a backup from a data directory can end with entries that were never committed.
func isLater(a, b kvservice.SnapshotHeader) bool {
	return a.Term > b.Term || a.Term == b.Term && a.Index > b.Index
}

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/storage"
)

const (
	startRunbook    = "docs/runbook.md#a-server-will-not-start"
	lostDataRunbook = "docs/runbook.md#a-server-has-lost-data"
	restoreRunbook  = "docs/runbook.md#a-backup-cannot-be-restored"
)

// cannotStart is the refusal of a server to start, with the next step.
func cannotStart(id raft.ServerID, err error) error {
	advice := "see " + startRunbook
	switch {
	case errors.As(err, new(*storage.CorruptError)):
		advice = lostDataAdvice(id)
	case errors.Is(err, storage.ErrIdentity):
		advice = "do not delete it; if --data and --id are right, omit --cluster and --cluster-name, " +
			"which a server does not need after its first start, a restore or a join"
	case errors.Is(err, storage.ErrLocked):
		advice = "stop that process, or correct --data; do not delete the lock file"
	case errors.Is(err, storage.ErrNewerVersion), errors.Is(err, store.ErrNewerVersion):
		advice = "install the release that wrote the data; do not delete or edit the files"
	case errors.Is(err, storage.ErrNotDataDir):
		advice = "correct --data; a new server needs an empty directory"
	case errors.Is(err, syscall.ENOSPC):
		advice = "free disk space, but in the data directory delete only files that end in .tmp"
	}
	return refused("server %d cannot start: %v; %s", id, err, advice)
}

// lostDataAdvice warns first, because a server can start once the damaged file is gone, and can then
// be elected without the writes that it has acknowledged.
func lostDataAdvice(id raft.ServerID) string {
	return fmt.Sprintf("do not move, delete or replace single files, because that can lose acknowledged writes. "+
		"If the other servers have a majority, run `raftkv member remove %d`, and start this server with --join on a new directory. "+
		"If they have none, run `raftkv snapshot save FILE --data DIR` for each server, and restore the best file (%s)", id, lostDataRunbook)
}

// hasDataFiles reports whether dir has a segment of a log or a snapshot.
func hasDataFiles(dir string) bool {
	segments, _ := fs.Glob(os.DirFS(dir), "log-[0-9]*") // the patterns are valid
	snapshots, _ := fs.Glob(os.DirFS(dir), "snapshot-[0-9]*")
	return len(segments)+len(snapshots) > 0
}

package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/gofrs/flock"
)

// A command holds the lock of its cluster's section until it ends, because a section has room for only one
// pending write. It holds the lock of the whole file only to read or rewrite the file, never while it waits for
// a cluster or a section. So a cluster that is down delays no write to another one.

// lockRetry is how often a process tries to get a lock.
const lockRetry = 10 * time.Millisecond

// lockFile locks the file with the given name, which protects the session file at path or a part of it. If another
// process has the lock, lockFile waits for up to timeout.
func lockFile(ctx context.Context, path, name string, timeout time.Duration) (*flock.Flock, error) {
	lock := flock.New(name)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch locked, err := lock.TryLockContext(ctx, lockRetry); {
	case locked:
		return lock, nil
	case errors.Is(ctx.Err(), context.Canceled):
		return nil, unavailable("nothing was sent: interrupted while waiting for the session file %s", path)
	case ctx.Err() != nil:
		return nil, unavailable("another raftkv has held the session file %s for %v%s; "+
			"wait for it, or choose another file with --session", path, timeout, pendingIn(path))
	default:
		return nil, refused("cannot lock the session file: %v; choose another file with --session", err)
	}
}

// pendingIn returns a clause for each pending write in a session file that another process has locked.
func pendingIn(path string) (clauses string) {
	s, _ := readSections(path) // that process reports a damaged file
	for _, cluster := range s.pending() {
		clauses += fmt.Sprintf("; for cluster %s, the pending write is %s", cluster, describePending(*s[cluster].Pending))
	}
	return clauses
}

// readSessionFile returns the session file as it is now, and holds no lock afterwards.
func readSessionFile(ctx context.Context, path string, timeout time.Duration) (*sessionFile, error) {
	file, err := openSessionFile(ctx, path, timeout)
	if err == nil {
		file.close()
	}
	return file, err
}

// lockedSection is the section of one cluster, which no other command uses until close.
type lockedSection struct {
	section *section // nil before the first write to the cluster
	cluster string
	path    string
	lock    *flock.Flock
}

// lockSection locks the section of a cluster, and reads it again. If another process has the lock, lockSection
// waits for up to timeout. The caller must not hold the lock of the whole file.
func (f *sessionFile) lockSection(ctx context.Context, cluster string, timeout time.Duration) (*lockedSection, error) {
	lock, err := lockFile(ctx, f.path, f.path+"."+url.QueryEscape(cluster)+".lock", timeout)
	if err != nil {
		return nil, err
	}
	l := &lockedSection{cluster: cluster, path: f.path, lock: lock}
	now, err := readSessionFile(ctx, f.path, timeout)
	if err != nil {
		l.close()
		return nil, err
	}
	l.section = now.sections[cluster]
	return l, nil
}

// save writes the section into the file, whose other sections may have changed. It works even after ctx has
// ended, because a write that has its result must not stay pending.
func (l *lockedSection) save(ctx context.Context) error {
	file, err := openSessionFile(context.WithoutCancel(ctx), l.path, defaultTimeout)
	if err != nil {
		return err
	}
	defer file.close()
	file.sections[l.cluster] = l.section
	return file.save()
}

// close releases the lock. The operating system does it if the process dies.
func (l *lockedSection) close() { _ = l.lock.Close() }

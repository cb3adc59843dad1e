package server

import (
	"bufio"
	"context"
	"errors"
	"io"
	"time"

	"raftkv/raft"
)

const (
	// replacementPause is the wait after a failed replacement of a damaged snapshot. The usual
	// cause is a full disk, and each attempt fills the disk again.
	replacementPause = 30 * time.Second

	restoreBuffer = 256 << 10 // bytes; without a buffer, each small read of Restore is a system call
	smallSnapshot = 1 << 20   // bytes; Stop waits for a snapshot of this size, and interrupts a larger one
)

// SaveSnapshot takes a snapshot of the present state, and returns when it is durable. No command is
// applied meanwhile. ctx limits only the wait for the state. An error changes nothing.
func (m *Machine[R]) SaveSnapshot(ctx context.Context) error { return m.withState(ctx, m.snapshot) }

// snapshot stores the state under the index of its last entry. The caller has the turn.
func (m *Machine[R]) snapshot() error {
	return m.takeSnapshot(raft.Snapshot{Index: m.applied}, func(w io.Writer) error {
		out := &untilStop{Writer: w, server: m.Server}
		if err := m.state.Snapshot(out); err != nil {
			return err
		}
		return out.err // Snapshot may have ignored it. The storage remembers its own errors.
	})
}

// logFailure logs the error of a snapshot that has no caller to return it to, and reports whether
// something is wrong. Nothing is wrong if the server is stopping, or is new and has not reached the entry
// that added it.
func (m *Machine[R]) logFailure(problem string, err error) (failed bool) {
	switch {
	case err == nil:
		return false
	case errors.Is(err, errJoinedLater), m.stopping():
		m.logDropped(err)
		return false
	}
	m.config.Logger.Error(problem, "err", err)
	return true
}

// replaceDamaged replaces the newest snapshot if it is damaged, and returns when to check again.
func (m *Machine[R]) replaceDamaged() time.Duration {
	if m.SnapshotDamaged() && m.applied >= raft.Index(m.damaged.Load()) &&
		m.logFailure("cannot replace the damaged snapshot, so followers that need it cannot catch up: "+
			"free disk space on this server, or transfer the leadership", m.snapshot()) {
		return replacementPause
	}
	return m.config.ElectionTimeout
}

func (m *Machine[R]) restore(data io.ReadCloser) error {
	defer data.Close()
	if err := m.state.Restore(bufio.NewReaderSize(data, restoreBuffer)); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, data) // a wrong checksum can show only at the end
	return err
}

// untilStop ends a large snapshot when the server stops.
type untilStop struct {
	io.Writer
	server  *Server
	written int64
	err     error // ErrStopped once a write has been refused, which leaves the snapshot incomplete
}

func (w *untilStop) Write(b []byte) (int, error) {
	if w.written += int64(len(b)); w.written > smallSnapshot && w.server.stopping() {
		w.err = ErrStopped
		return 0, w.err
	}
	return w.Writer.Write(b)
}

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
	entryOverhead = 64        // bytes; about the memory that an entry takes without its command

	// smallSnapshot is the size in bytes up to which a snapshot costs little. Such a snapshot is taken however
	// few bytes of the log it frees, and Stop does not interrupt it.
	smallSnapshot = 1 << 20
)

// snapshots decides when a Machine takes a snapshot. It belongs to whoever has the turn.
type snapshots struct {
	every   raft.Index    // see OpenMachine
	entries raft.Index    // how many were applied since the last snapshot began
	bytes   uint64        // the memory that these entries take
	newest  raft.Snapshot // the newest one that is known to be stored
	last    *snapshotJob  // never nil
}

// snapshotJob is an attempt to store a snapshot. There is at most one at a time.
type snapshotJob struct {
	done   chan struct{} // closed when the other fields are set
	stored raft.Snapshot // zero if the snapshot has failed or was dropped
	err    error
}

func newSnapshots(every int) snapshots {
	finished := &snapshotJob{done: make(chan struct{})}
	close(finished.done)
	return snapshots{every: raft.Index(every), last: finished}
}

// count notes an entry that the state has applied.
func (s *snapshots) count(e *raft.CommitEntry) {
	if e.Kind == raft.EntrySnapshot {
		s.entries, s.bytes, s.newest = 0, 0, e.Installed.Snapshot
		return
	}
	s.entries++
	s.bytes += uint64(len(e.Command)) + entryOverhead
}

// due reports whether a snapshot would free enough of the log, on a server that has this many committed entries ahead.
//
// A large state waits for a quarter of its own size, or each command would cost more as the state grows. A server
// that is behind waits until it can free as many entries as it has ahead, or it might never catch up.
func (s *snapshots) due(ahead raft.Index) bool {
	if s.entries < max(s.every, ahead) || !s.collect() {
		return false
	}
	return s.newest.Size <= smallSnapshot || s.bytes >= s.newest.Size/4
}

// collect reports whether the last job has finished, and notes what it has stored.
func (s *snapshots) collect() (finished bool) {
	select {
	case <-s.last.done:
	default:
		return false
	}
	if s.last.stored.Index >= s.newest.Index { // otherwise a snapshot from the leader has overtaken it
		s.newest = s.last.stored
	}
	return true
}

// snapshotIfDue runs with the turn, after each entry.
func (m *Machine[R]) snapshotIfDue() {
	committed := max(m.view.Load().Committed, m.applied)
	if m.snapshots.due(committed - m.applied) {
		m.beginSnapshot(func(err error) { m.logFailure("cannot take a snapshot, so the log keeps growing", err) })
	}
}

// SaveSnapshot takes a snapshot of the present state, and returns when it is durable. Without [WithClone],
// no command is applied meanwhile. ctx limits only the wait for the state and for an earlier snapshot.
// An error changes nothing.
func (m *Machine[R]) SaveSnapshot(ctx context.Context) error {
	var earlier, job *snapshotJob
	if err := m.withState(ctx, func() { earlier = m.snapshots.last }); err != nil {
		return err
	}
	if _, err := await(ctx, m.Server, earlier.done); err != nil {
		return err
	}
	err := m.withState(ctx, func() {
		if m.snapshots.last == earlier { // a job that has begun since this call would do as well
			m.beginSnapshot(func(error) {})
		}
		job = m.snapshots.last
	})
	if err != nil {
		return err
	}
	<-job.done
	return job.err
}

// beginSnapshot stores the state under the index of its last entry, and passes the outcome to report. If the state
// can be cloned, that happens in the background. The caller has the turn, and the last job has finished.
func (m *Machine[R]) beginSnapshot(report func(error)) {
	job, index := &snapshotJob{done: make(chan struct{})}, m.applied
	store := func(state snapshotter) {
		job.stored, job.err = m.takeSnapshot(raft.Snapshot{Index: index}, func(w io.Writer) error { return m.write(state, w) })
		report(job.err)
		close(job.done)
	}
	if m.clone == nil {
		store(m.state)
	} else {
		go store(m.clone())
	}
	// This comes last, so that nobody waits for the job if the program's code has panicked.
	m.snapshots.collect()
	m.snapshots.entries, m.snapshots.bytes, m.snapshots.last = 0, 0, job
}

func (m *Machine[R]) write(state snapshotter, w io.Writer) error {
	out := &untilStop{Writer: w, server: m.Server}
	if err := state.Snapshot(out); err != nil {
		return err
	}
	return out.err // Snapshot may have ignored it. The storage remembers its own errors.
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

// replaceDamaged replaces the newest snapshot whenever it is damaged, until the server ends. That cannot wait for
// the next entry: if the follower that needs the snapshot is part of the majority, no entry is committed.
func (m *Machine[R]) replaceDamaged() {
	pause := m.config.ElectionTimeout
	for {
		select {
		case <-time.After(pause):
		case <-m.quit:
			return
		}
		pause = m.config.ElectionTimeout
		if !m.SnapshotDamaged() || m.behind(raft.Index(m.damaged.Load())) != nil {
			continue
		}
		if m.logFailure("cannot replace the damaged snapshot, so followers that need it cannot catch up: "+
			"free disk space on this server, or transfer the leadership", m.SaveSnapshot(context.Background())) {
			pause = replacementPause
		}
	}
}

// restore replaces a state with a snapshot, which it reads to the end, because a wrong checksum can show only there.
func restore[R any](state StateMachine[R], snapshot io.Reader) error {
	if err := state.Restore(bufio.NewReaderSize(snapshot, restoreBuffer)); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, snapshot)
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

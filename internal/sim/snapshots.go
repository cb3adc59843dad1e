package sim

import (
	"bytes"
	"errors"
	"time"

	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/loop"
	"raftkv/raft/storage"
)

// snapshotWrite is a snapshot that is being written. The server goes on meanwhile, and can
// crash before the end.
type snapshotWrite struct {
	writer storage.SnapshotWriter
	encode func() []byte // writes the state into memory; nil after that
	size   uint64
	left   []byte // not written yet
}

// write writes one of so many equal parts of what is left.
func (t *snapshotWrite) write(parts int) error {
	if t.encode != nil {
		t.left, t.encode = t.encode(), nil
		t.size = uint64(len(t.left))
	}
	n := len(t.left) / parts
	_, err := t.writer.Write(t.left[:n])
	t.left = t.left[n:]
	return err
}

// finish writes the rest. It ends early if power fails.
func (t *snapshotWrite) finish() {
	if t.write(1) == nil {
		_, _ = t.writer.Commit()
	}
}

// startSnapshot takes a snapshot in the background. The server can apply more entries before
// that begins.
func (s *simulation) startSnapshot(n *node) {
	life := n.incarnation
	s.after(s.plan.loopDelay, func() {
		if n.up && n.incarnation == life {
			s.takeSnapshot(n)
		}
	})
}

// takeSnapshot begins to write the server's present state.
func (s *simulation) takeSnapshot(n *node) {
	if n.snapshot != nil {
		return
	}
	snapshot, ok := n.service.replica.BeginSnapshot()
	if !ok {
		n.service.replica.EndSnapshot(0)
		return
	}
	w, err := n.disk.storage.CreateSnapshot(snapshot.Label)
	if err != nil {
		n.service.replica.EndSnapshot(0)
		if !errors.Is(err, storage.ErrOlderSnapshot) {
			s.snapshotFailed(n, err)
		}
		return
	}
	if at := n.store().AppliedIndex(); s.states[at] == ([32]byte{}) {
		s.states[at] = n.store().Hash()
	}
	t := &snapshotWrite{writer: w, encode: func() []byte {
		var b bytes.Buffer
		if err := snapshot.State.HandOver(&b); err != nil {
			s.fail("snapshot", "server %d cannot write its state: %v", n.id, err)
		}
		s.checkSnapshotFormat(snapshot.Label.Index, b.Bytes())
		return b.Bytes()
	}}
	n.snapshot = t
	lasts := s.snapshotTime(n)
	s.scheduleSnapshotWork(n, t, lasts/2, func() error { return t.write(2) })
	s.scheduleSnapshotWork(n, t, lasts, func() error {
		if err := t.write(1); err != nil {
			return err
		}
		stored, err := w.Commit()
		if errors.Is(err, storage.ErrOlderSnapshot) {
			n.endSnapshot(0)
			s.count(OlderSnapshot)
			return nil
		}
		if err != nil {
			return err
		}
		n.endSnapshot(t.size)
		s.count(SnapshotTaken)
		if n.realDisk == nil && s.check(s.checker.SnapshotStored(n.id, stored)) {
			return nil
		}
		n.waiting.AddStored(stored)
		s.wake(n)
		return nil
	})
}

// scheduleSnapshotWork schedules the next part of the write.
func (s *simulation) scheduleSnapshotWork(n *node, t *snapshotWrite, after time.Duration, do func() error) {
	s.after(after, func() {
		switch {
		case !n.up || n.snapshot != t:
		case n.pausedUntil > s.now():
			s.scheduleSnapshotWork(n, t, n.pausedUntil-s.now(), do)
		default:
			if err := do(); err != nil {
				t.writer.Abort()
				n.endSnapshot(0)
				s.snapshotFailed(n, err)
			}
		}
	})
}

func (n *node) endSnapshot(bytes uint64) {
	n.snapshot = nil
	n.service.replica.EndSnapshot(bytes)
}

// snapshotFailed counts a failed snapshot. The server goes on with a longer log.
func (s *simulation) snapshotFailed(n *node, err error) {
	if n.disk.files == nil {
		s.fail("snapshot", "server %d: %v", n.id, err)
		return
	}
	s.count(SnapshotFailed)
}

func (s *simulation) snapshotTime(n *node) time.Duration {
	if s.healed {
		return min(s.plan.snapshotTime, time.Millisecond)
	}
	return n.disk.random.around(s.plan.snapshotTime)
}

// spoilParts damages some of the parts of snapshots that a server sends.
func (s *simulation) spoilParts(n *node, messages []raft.Message) {
	for i := range messages {
		m := &messages[i]
		if args, ok := m.Body.(raft.InstallSnapshotArgs); ok && args.Length > 0 &&
			s.decide(spoilPart, int(m.From), int(m.To), n.disk.random.chance(s.plan.damagedParts) && !s.healed) {
			args.Data[0] ^= 1
		}
	}
}

// received looks at a part of a snapshot that a server has stored, and at the event for its core.
func (s *simulation) received(n *node, chunk raft.Chunk, event raft.Event) {
	if chunk.Offset == 0 && chunk.Snapshot.Index == n.received && n.disk.starts > 1 {
		s.count(ReceivedAnew)
	}
	n.received = chunk.Snapshot.Index
	switch event.(type) {
	case raft.SnapshotDamaged:
		s.count(SnapshotSpoiled)
	case raft.SnapshotStored:
		n.received = 0
		if n.realDisk == nil {
			s.check(s.checker.SnapshotStored(n.id, chunk.Snapshot))
		}
	}
}

// restore replaces the state with that of a snapshot. It must be the state that was written.
func (s *simulation) restore(n *node, e raft.CommitEntry) {
	data, err := n.disk.storage.OpenSnapshot(e.Index)
	if err != nil {
		s.fail("snapshot", "server %d cannot open the snapshot up to index %d: %v", n.id, e.Index, err)
		return
	}
	defer data.Close()
	m, err := store.ReadSnapshot(data)
	if err != nil {
		s.fail("snapshot", "server %d cannot read the snapshot up to index %d: %v", n.id, e.Index, err)
		return
	}
	if m.Hash() != s.states[m.AppliedIndex()] {
		s.fail("state", "server %d has another state in its snapshot up to index %d than was written", n.id, e.Index)
	}
	if err := n.service.replica.Install(e, m); err != nil {
		s.fail("snapshot", "server %d cannot install its snapshot: %v", n.id, err)
	}
	if n.service.watches.Len() > 0 {
		s.count(WokenBySnapshot)
	}
	n.service.watches.Replaced()
}

// countSnapshots counts what happened to snapshots in a step.
func (s *simulation) countSnapshots(n *node, before *raft.Status) {
	r := &s.record
	switch ev := r.Event.(type) {
	case raft.SnapshotStored:
		switch at := ev.Snapshot.Index; {
		case at <= before.SnapshotIndex:
			s.count(OlderSnapshot)
		case r.Effects.Save.Reset.Index != 0:
			s.count(SnapshotInstalled)
			if before.LastIndex > 0 {
				s.count(LogReset)
			}
			if before.LastIndex >= at {
				s.count(TailDropped) // the server's entry there had another term
			}
			if raft.Index(len(s.applied)) > at+1 {
				s.count(InstalledUnderWrites)
			}
		}
	case raft.Message:
		if args, ok := ev.Body.(raft.InstallSnapshotArgs); ok && before.CommitIndex < args.Snapshot.Index &&
			n.status.CommitIndex >= args.Snapshot.Index && before.LastIndex > args.Snapshot.Index {
			s.count(SuffixKept)
		}
	}
	if r.Effects.Compact != 0 {
		s.count(LogCompacted)
	}
}

// askForSnapshot is an operator's request.
func (s *simulation) askForSnapshot(n *node) {
	s.explain("server %d is asked for a snapshot", n.id)
	if n.up && s.plan.clients > 0 {
		s.note(n, "is asked for a snapshot")
		s.takeSnapshot(n)
	}
}

// snapshotSender is a core that sends its snapshots from the storage, as package raft does.
type snapshotSender interface {
	SnapshotProgress() map[raft.ServerID]raft.SnapshotProgress
}

// SnapshotProgress is nil for a core that does not have it.
func (w watched) SnapshotProgress() map[raft.ServerID]raft.SnapshotProgress {
	if c, ok := w.Core.(snapshotSender); ok {
		return c.SnapshotProgress()
	}
	return nil
}

// checkNeeded is called when the loop lets the storage prune snapshots. A snapshot that waits
// for the state machine must stay.
//
// The rule is only for package raft. A part of the course puts the bytes of the snapshot into the
// CommitEntry, so its state machine never reads a stored snapshot later.
func (s *simulation) checkNeeded(n *node, needed loop.NeededSnapshots) {
	if _, ok := n.core.(snapshotSender); !ok {
		return
	}
	for _, e := range n.commits {
		if e.Kind == raft.EntrySnapshot && e.Index < needed.From {
			s.fail("snapshot", "server %d lets its storage prune the snapshot up to index %d, which its state machine has not read", n.id, e.Index)
		}
	}
}

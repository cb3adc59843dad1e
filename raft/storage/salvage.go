package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"raftkv/internal/kv/disk"
	"raftkv/raft"
)

// Salvage reads the data directory of a stopped server, even one from which no server could start. It
// calls read with the newest undamaged snapshot and the unbroken part of the log that follows it. The
// argument snapshot yields the bytes of state.Snapshot, and is nil if there is none. The term and the
// vote can be old, so use the state only for a backup.
//
// Unlike Open, Salvage repairs nothing and creates no file, so it works on a disk that is full or
// read-only. If a server uses the directory, the error is ErrLocked. No server can start there until
// Salvage returns.
//
// Each warning names a damaged file or an older copy, and says whether writes may be missing. If so, it
// names an index up to which the state has every acknowledged write; the state can have more entries. If the
// damage leaves nothing to read, it is the error. Salvage uses o as CheckSegmentSizes does.
func Salvage(dir string, o Options, read func(state raft.PersistentState, snapshot io.Reader) error) (warnings []string, err error) {
	dir = disk.CleanDir(dir)
	if o.FS == nil {
		o.FS = OSFS{}
	}
	s := salvage{dir: dir, options: o}
	if err := s.readLocked(read); err != nil {
		return nil, err
	}
	for _, damage := range s.damage {
		if s.cut == nil || damage.Error() != s.cut.Error() {
			warnings = append(warnings, fmt.Sprintf("%v; this file was skipped", damage))
		}
	}
	if s.cut != nil {
		warnings = append(warnings, fmt.Sprintf("%v; acknowledged writes after index %d may be missing", s.cut, s.rightUpTo()))
	}
	return slices.Compact(warnings), nil
}

// salvage is the progress of Salvage.
type salvage struct {
	dir      string
	options  Options
	store    raft.StoreID
	identity Identity // zero if its file is damaged

	found  directoryState
	damage []error
	cut    error // why found can lack the end of the log; nil if it is whole

	finalTerm raft.Term // the term in which the server stopped; 0 if the end of the log is lost
}

// readLocked holds the lock of the directory while it passes what it finds there to read.
func (s *salvage) readLocked(read func(raft.PersistentState, io.Reader) error) (err error) {
	fsys, dir := s.options.FS, s.dir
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
	f, err := s.read(names)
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

func (s *salvage) read(names []string) (_ *directoryState, err error) {
	fsys := s.options.FS
	if s.identity, s.store, err = readIdentity(fsys, s.dir); err != nil {
		s.store, s.damage = storeOfSegments(fsys, s.dir, names), append(s.damage, err)
	}
	for _, index := range slices.Backward(snapshotIndexes(names)) {
		if s.store == (raft.StoreID{}) { // only snapshots are left
			s.store = storeOfSnapshot(fsys, s.dir, index)
		}
	}
	var snapshot raft.Snapshot
	for _, index := range slices.Backward(snapshotIndexes(names)) {
		stored, err := readSnapshotHeader(fsys, s.dir, index, s.store)
		if err == nil {
			err = stored.verify(fsys)
		}
		if err == nil {
			s.found.snapshots, snapshot = []*storedSnapshot{stored}, stored.Snapshot
			break
		}
		s.damage = append(s.damage, err)
	}
	s.found.log = &replay{}
	s.readRuns(names, snapshot)
	for _, err := range s.damage {
		if errors.Is(err, ErrNewerVersion) || errors.Is(err, fs.ErrPermission) {
			return nil, err // not damage: another program or user can read the file
		}
	}
	if lost, _ := lostEnd(fsys, s.dir, names, s.store, s.found.log.lastIndex()); lost != nil && s.cut == nil {
		s.cut, s.finalTerm = lost, 0
	}
	if older := checkMark(fsys, s.dir, s.found.log.lastIndex()); older != nil {
		s.cut, s.finalTerm = older, 0
	}
	if s.cut != nil && s.found.log.lastIndex() == 0 {
		return nil, cmp.Or(append(s.damage, s.cut)...)
	}
	return &s.found, nil
}

// readRuns reads each unbroken run of segments, and builds the longest log that certainly continues the
// snapshot. If a run reaches back to the snapshot, earlier runs are not needed, just as if Compact had
// removed them.
func (s *salvage) readRuns(names []string, snapshot raft.Snapshot) {
	var rest []string
	for _, sequence := range segmentSequences(names) {
		rest = append(rest, segmentName(sequence))
	}
	found := &s.found.log.state
	matchLog(found, snapshot)
	s.cut = fmt.Errorf("the log in %s is missing, or has lost its beginning", s.dir)
	for len(rest) > 0 {
		log, last, err := s.readRun(rest)
		if err == nil {
			rest, err = rest[len(log.segments):], s.options.checkSize(s.dir, last.sequence, int64(len(last.bytes)))
		} else {
			// The segment that was read last can be sound, if the one before it has lost its end.
			rest = rest[max(1, len(log.segments)-1):]
		}
		run := log.state
		if err == nil && snapshot.Term > run.CurrentTerm {
			err = &CorruptError{last.file, int64(log.end), "the log ends before the term of the snapshot"}
		}
		if err != nil {
			s.damage = append(s.damage, err)
		} else {
			s.finalTerm = run.CurrentTerm
		}
		switch before := run.Start.Index - 1; {
		case log.compacted && run.Start.Index == 0: // the run has no entry
		case run.Start.Index <= snapshot.Index:
			*found, s.cut = run, err
			matchLog(found, snapshot)
		case log.compacted && before <= s.found.log.lastIndex() && (before == 0 || termAt(found, before) == run.Start.Term):
			// The same leader made the run's first entry and the one before it, so nothing is between them.
			found.Entries = slices.Concat(found.Entries[:before-found.Start.Index], []raft.LogEntry{log.first}, run.Entries)
			found.CurrentTerm, found.VotedFor, s.cut = run.CurrentTerm, run.VotedFor, err
		}
	}
}

// readRun is readLog, but also stops after a segment that was cut between two records. The next segment
// need not show that the rest of a batch is missing.
func (s *salvage) readRun(names []string) (*replay, *segment, error) {
	cut := -1
	log, last, err := readLog(s.options.FS, s.dir, names, s.store, func(seg *segment, at int, r record) {
		atEnd := at+recordSize(len(r.payload))+recordAlign > len(seg.bytes)
		if cut < 0 && atEnd && s.options.checkSize(s.dir, seg.sequence, int64(len(seg.bytes))) != nil {
			cut = slices.Index(names, segmentName(seg.sequence))
		}
	})
	if cut < 0 {
		return log, last, err
	}
	return readLog(s.options.FS, s.dir, names[:cut+1], s.store, nil)
}

// rightUpTo returns the index up to which a log that has lost its end has every acknowledged write. In
// the lost part, a later leader can have replaced any entry after the snapshot. That is impossible only if
// there was no later leader, or if this server was the only voter.
func (s *salvage) rightUpTo() raft.Index {
	state, last := &s.found.log.state, s.found.log.lastIndex()
	if older, ok := errors.AsType[*OlderCopyError](s.cut); ok && older.Last < last {
		return 0 // the copy has grown, so even its snapshot can be of another history
	}
	members := state.Snapshot.Configuration
	if state.Snapshot.Index == 0 {
		members = FirstConfiguration(s.identity.Members)
	}
	for _, e := range state.Entries[state.Snapshot.Index-state.Start.Index:] {
		if e.Kind == raft.EntryConfiguration {
			members, _ = raft.DecodeConfiguration(e.Command) // decodeEntry has checked it
		}
	}
	if termAt(state, last) == s.finalTerm || len(members.OldVoters) == 0 && slices.Equal(members.Voters, []raft.ServerID{s.identity.Server}) {
		return last
	}
	return state.Snapshot.Index
}

// termAt returns the term at an index from the start of a log to its end.
func termAt(state *raft.PersistentState, index raft.Index) raft.Term {
	if index == state.Start.Index {
		return state.Start.Term
	}
	return state.Entries[index-state.Start.Index-1].Term
}

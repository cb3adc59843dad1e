package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"raftkv/raft"
)

// Salvage is like ReadStopped, but also reads a directory from which no server could start. It calls
// read with the newest undamaged snapshot and the unbroken part of the log that follows it. The term
// and the vote can be old, so use the state only for a backup.
//
// Each warning names a damaged file, and says whether writes can be missing. If the damage leaves
// nothing to read, it is the error. Salvage uses o as CheckSegmentSizes does.
func Salvage(dir string, o Options, read func(state raft.PersistentState, snapshot io.Reader) error) (warnings []string, err error) {
	if o.FS == nil {
		o.FS = OSFS{}
	}
	s := salvage{dir: dir, options: o}
	if err := readLocked(o.FS, dir, s.read, read); err != nil {
		return nil, err
	}
	for _, damage := range s.damage {
		if s.cut == nil || damage.Error() != s.cut.Error() {
			warnings = append(warnings, fmt.Sprintf("%v; this file was skipped", damage))
		}
	}
	if s.cut != nil {
		warnings = append(warnings, fmt.Sprintf("%v; acknowledged writes after index %d can be missing", s.cut, s.found.log.lastIndex()))
	}
	return slices.Compact(warnings), nil
}

// salvage is the progress of Salvage.
type salvage struct {
	dir     string
	options Options
	store   raft.StoreID

	found  directoryState
	damage []error
	cut    error // why found can lack the end of the log; nil if it is whole
}

func (s *salvage) read(names []string) (_ *directoryState, err error) {
	fsys := s.options.FS
	if _, s.store, err = readIdentity(fsys, s.dir); err != nil {
		s.store, s.damage = storeOfSegments(fsys, s.dir, names), append(s.damage, err)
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
	s.readRuns(names, snapshot)
	for _, err := range s.damage {
		if errors.Is(err, ErrNewerVersion) || errors.Is(err, fs.ErrPermission) {
			return nil, err // not damage: another program or user can read the file
		}
	}
	if s.found.log == nil {
		s.found.log, s.cut = &replay{}, fmt.Errorf("the log in %s has lost its beginning", s.dir)
	}
	matchLog(&s.found.log.state, snapshot)
	if s.cut != nil && s.found.log.lastIndex() == 0 {
		return nil, cmp.Or(append(s.damage, s.cut)...)
	}
	return &s.found, nil
}

// readRuns reads each unbroken run of segments, and keeps the last run that leaves no gap after the
// snapshot. Earlier segments are not needed, just as if Compact had removed them.
func (s *salvage) readRuns(names []string, snapshot raft.Snapshot) {
	var rest []string
	for _, sequence := range segmentSequences(names) {
		rest = append(rest, segmentName(sequence))
	}
	for len(rest) > 0 {
		log, last, err := readLog(s.options.FS, s.dir, rest, s.store, nil)
		state := &log.state
		if log.compacted && state.Start == (raft.LogPosition{Index: snapshot.Index + 1, Term: snapshot.Term}) {
			// The same leader made this entry and the snapshot's last one, so nothing is between them.
			state.Start.Index, state.Entries = snapshot.Index, slices.Insert(state.Entries, 0, log.first)
		}
		if err == nil {
			rest, err = nil, s.options.checkSize(s.dir, last.sequence, int64(len(last.bytes)))
		} else {
			// The segment that was read last can be sound, if the one before it has lost its end.
			rest = rest[max(1, len(log.segments)-1):]
		}
		if err == nil && snapshot.Term > state.CurrentTerm {
			err = &CorruptError{last.file, int64(log.end), "the log ends before the term of the snapshot"}
		}
		if err != nil {
			s.damage = append(s.damage, err)
		}
		if state.Start.Index <= snapshot.Index && (state.Start.Index > 0 || !log.compacted) {
			s.found.log, s.cut = log, err
		}
	}
}

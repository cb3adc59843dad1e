package storage

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"

	"raftkv/internal/kv/disk"
	"raftkv/raft"
)

// Dump prints a data directory as text, a line for each snapshot and record. It
// only reads, and takes no lock. If a server is writing at that moment, the end
// of the log may look torn. A nil fsys means OSFS.
//
// If a server could start from the directory, the error is nil. Otherwise it is
// the error of Open. Then Dump has also printed it, and every record that it
// could still find.
func Dump(out io.Writer, dir string, fsys FS) error {
	dir = disk.CleanDir(dir)
	if fsys == nil {
		fsys = OSFS{}
	}
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	if err := checkNames(dir, names); err != nil {
		return err
	}
	w := bufio.NewWriter(out)
	err = dump(w, dir, names, fsys)
	if flushErr := w.Flush(); err == nil {
		err = flushErr
	}
	return err
}

// Peek returns what a server would start from with this directory. Like Dump it
// only reads, and takes no lock. A nil fsys means OSFS.
func Peek(dir string, fsys FS) (raft.PersistentState, error) {
	dir = disk.CleanDir(dir)
	if fsys == nil {
		fsys = OSFS{}
	}
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return raft.PersistentState{}, err
	}
	_, store, err := readIdentity(fsys, dir)
	if err != nil {
		return raft.PersistentState{}, err
	}
	f, err := readState(fsys, dir, names, store, nil)
	if err != nil {
		return raft.PersistentState{}, err
	}
	return f.log.state, nil
}

func dump(w *bufio.Writer, dir string, names []string, fsys FS) error {
	store, err := dumpIdentity(w, dir, names, fsys)
	dumpSnapshots(w, dir, names, fsys, store)
	var shown string
	title := func(file string) {
		if file != shown {
			fmt.Fprintf(w, "%s:\n", file)
			shown = file
		}
	}
	log, seg, logErr := readLog(fsys, dir, names, store, func(s *segment, at int, r record) {
		title(s.file)
		dumpRecord(w, at, r)
	})
	if logErr == nil {
		title(seg.file)
		if log.torn != "" && log.torn != endsWithinRecord { // dumpState reports a file that was cut short
			fmt.Fprintf(w, "%10d  torn tail: %s; the next start cuts it off\n", log.end, log.torn)
		}
		if stateErr := dumpState(w, dir, names, fsys, store, &directoryState{log: log, last: seg}); err == nil {
			err = stateErr
		}
		return err
	}
	fmt.Fprintf(w, "DAMAGED: %v\n", logErr)
	var corrupt *CorruptError
	if errors.As(logErr, &corrupt) {
		dumpRest(w, dir, names, fsys, corrupt)
	}
	if err == nil {
		err = logErr
	}
	return err
}

// dumpState prints the state that a server would start from.
func dumpState(w *bufio.Writer, dir string, names []string, fsys FS, store raft.StoreID, f *directoryState) error {
	if err := f.complete(fsys, dir, names, store); err != nil {
		fmt.Fprintf(w, "DAMAGED: %v\n", err)
		return err
	}
	state := f.log.state
	if f.dropped {
		fmt.Fprintf(w, "snapshot %d replaces the log; the next start writes a reset\n", state.Snapshot.Index)
	}
	fmt.Fprintf(w, "term %d, vote %s, ", state.CurrentTerm, voteText(state.VotedFor))
	if state.Snapshot.Index != 0 {
		fmt.Fprintf(w, "snapshot %d, ", state.Snapshot.Index)
	}
	fmt.Fprintf(w, "%d entries", len(state.Entries))
	if state.Start.Index != 0 {
		fmt.Fprintf(w, " after index %d of term %d", state.Start.Index, state.Start.Term)
	}
	fmt.Fprintf(w, "; the log ends at offset %d of %s\n", f.log.end, f.last.file)
	err := checkMark(fsys, dir, f.log.lastIndex())
	if err != nil {
		fmt.Fprintf(w, "DAMAGED: %v\n", err)
	}
	return err
}

func dumpSnapshots(w *bufio.Writer, dir string, names []string, fsys FS, store raft.StoreID) {
	for _, index := range snapshotIndexes(names) {
		s, err := readSnapshotHeader(fsys, dir, index, store)
		if err == nil {
			err = s.verify(fsys)
		}
		if err != nil {
			fmt.Fprintf(w, "DAMAGED: %v\n", err)
			continue
		}
		fmt.Fprintf(w, "%s: up to entry %d of term %d, %d bytes, configuration of entry %d: %s\n",
			s.file, s.Index, s.Term, s.Size, s.ConfigurationIndex, configurationText(s.Configuration))
	}
}

func configurationText(c raft.Configuration) string {
	text := fmt.Sprint("voters ", c.Voters)
	if c.Joint() {
		text += fmt.Sprint(" and of before ", c.OldVoters)
	}
	if len(c.Learners) > 0 {
		text += fmt.Sprint(", learners ", c.Learners)
	}
	for _, a := range c.Addresses {
		text += fmt.Sprintf(", %d=%s", a.ID, a.Addr)
		if a.Since != 0 {
			text += fmt.Sprint(" since ", a.Since)
		}
	}
	return text
}

// dumpIdentity prints the two text files and returns the store id. If the
// identity cannot be read, it takes the id from a segment.
func dumpIdentity(w *bufio.Writer, dir string, names []string, fsys FS) (raft.StoreID, error) {
	id, store, err := readIdentity(fsys, dir)
	if err != nil {
		fmt.Fprintf(w, "DAMAGED: %v\n", err)
		return storeOfSegments(fsys, dir, names), err
	}
	fmt.Fprintf(w, "server %d of cluster %q (%016x), members %s, store %x\n",
		id.Server, id.ClusterName, uint64(id.Cluster), memberList(id.Members), store)
	known, err := readPeers(fsys, dir, store)
	if err != nil {
		fmt.Fprintf(w, "DAMAGED: %v\n", err)
	}
	for _, server := range slices.Sorted(maps.Keys(known)) {
		fmt.Fprintf(w, "server %d has store %x\n", server, known[server].store)
	}
	return store, err
}

// storeOfSegments returns the store id in the first segment with a sound header, or zero.
func storeOfSegments(fsys FS, dir string, names []string) raft.StoreID {
	for _, sequence := range segmentSequences(names) {
		file := filepath.Join(dir, segmentName(sequence))
		b, _ := readFile(fsys, file)
		if info, err := parseSegment(file, b); err == nil {
			return info.store
		}
	}
	return raft.StoreID{}
}

// dumpRest prints the records after a damage.
func dumpRest(w *bufio.Writer, dir string, names []string, fsys FS, damage *CorruptError) {
	from := int(damage.Offset)
	for _, sequence := range segmentSequences(names) {
		file := filepath.Join(dir, segmentName(sequence))
		if file < damage.File {
			continue
		}
		if file != damage.File {
			from = segmentHeader
		}
		b, err := readFile(fsys, file)
		if err != nil {
			fmt.Fprintf(w, "DAMAGED: %v\n", err)
			continue
		}
		info, err := parseSegment(file, b)
		if err != nil {
			fmt.Fprintf(w, "DAMAGED: %v\n", err)
			continue
		}
		fmt.Fprintf(w, "%s, what can still be read:\n", file)
		from = max(from, segmentHeader) / recordAlign * recordAlign
		newChecksum(info.store).scan(b, from, func(at int, r record) bool {
			dumpRecord(w, at, r)
			return true
		})
	}
}

func dumpRecord(w *bufio.Writer, at int, r record) {
	fmt.Fprintf(w, "%10d  batch %d  ", at, r.batch)
	index, e, err := decodeEntry(r.payload)
	switch {
	case r.kind == recordState && len(r.payload) == statePayload:
		term := binary.LittleEndian.Uint64(r.payload)
		vote := raft.ServerID(binary.LittleEndian.Uint64(r.payload[8:]))
		fmt.Fprintf(w, "term %d, vote %s\n", term, voteText(vote))
	case r.kind == recordReset && len(r.payload) == resetPayload:
		fmt.Fprintf(w, "  reset: the log begins after index %d of term %d\n", index, binary.LittleEndian.Uint64(r.payload[8:]))
	case r.kind == recordEntry && err == nil && e.Kind == raft.EntryConfiguration:
		c, _ := raft.DecodeConfiguration(e.Command) // decodeEntry has checked it
		fmt.Fprintf(w, "  %d: term %d, configuration: %s\n", index, e.Term, configurationText(c))
	case r.kind == recordEntry && err == nil && e.Kind == raft.EntryEmpty:
		fmt.Fprintf(w, "  %d: term %d, empty\n", index, e.Term)
	case r.kind == recordEntry && err == nil:
		fmt.Fprintf(w, "  %d: term %d, %d bytes %s\n", index, e.Term, len(e.Command), shorten(e.Command))
	default:
		fmt.Fprintf(w, "unknown type %d, %d bytes %s\n", r.kind, len(r.payload), shorten(r.payload))
	}
}

func voteText(vote raft.ServerID) string {
	if vote == raft.None {
		return "none"
	}
	return fmt.Sprint("server ", vote)
}

// shorten returns the beginning of b as quoted text.
func shorten(b []byte) string {
	const most = 60
	if len(b) > most {
		return fmt.Sprintf("%q…", b[:most])
	}
	return fmt.Sprintf("%q", b)
}

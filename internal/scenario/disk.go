package scenario

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"raftkv/raft"
)

// disk is what survives a crash of a server.
type disk struct {
	raft.PersistentState
	snapshots []savedSnapshot // in the order in which they were stored
	incoming  []byte          // bytes of a snapshot that is arriving; a crash loses them

	slow bool // writes take until "saves"
}

// savedSnapshot is a whole snapshot.
type savedSnapshot struct {
	raft.Snapshot
	bytes []byte
}

func (d *disk) lastIndex() raft.Index { return d.Start.Index + raft.Index(len(d.Entries)) }

// entriesAfter returns the entries after index i. The log must reach i.
func (d *disk) entriesAfter(i raft.Index) []raft.LogEntry { return d.Entries[i-d.Start.Index:] }

func (d *disk) save(save raft.Save) {
	d.CurrentTerm, d.VotedFor = save.CurrentTerm, save.VotedFor
	if save.Reset.Index != 0 {
		d.Start, d.Entries = save.Reset, nil
	}
	if first := save.FirstIndex; first != 0 {
		kept := first - 1 - d.Start.Index
		d.Entries = append(d.Entries[:kept], save.Entries...)
	}
}

// compact drops the log up to index i.
func (d *disk) compact(i raft.Index) {
	if i > d.Start.Index {
		d.Start, d.Entries = raft.LogPosition{Index: i, Term: d.Entries[i-d.Start.Index-1].Term}, slices.Clone(d.entriesAfter(i))
	}
}

// publish stores a snapshot. The server starts with the newest one.
func (d *disk) publish(i savedSnapshot) {
	d.snapshots = append(d.snapshots, i)
	if i.Index > d.Snapshot.Index {
		d.Snapshot = i.Snapshot
	}
}

// load returns what a server finds when it starts. If the server crashed while it installed a
// snapshot, the log can be older than the snapshot. Then load drops the log.
func (d *disk) load() raft.PersistentState {
	if at := d.Snapshot.Index; at > d.Start.Index && (at > d.lastIndex() || d.Entries[at-d.Start.Index-1].Term != d.Snapshot.Term) {
		d.Start, d.Entries = raft.LogPosition{Index: at, Term: d.Snapshot.Term}, nil
	}
	// A copy, so that the core cannot change the disk.
	saved := d.PersistentState
	saved.Entries = slices.Clone(saved.Entries)
	return saved
}

// find returns the bytes of a snapshot, or nil if the disk does not have it.
func (d *disk) find(s raft.Snapshot) []byte {
	for _, i := range d.snapshots {
		if i.Index == s.Index && i.Checksum == s.Checksum {
			return i.bytes
		}
	}
	return nil
}

// fillIn adds the bytes to a part of a snapshot. It returns false if the disk does not have
// them; then m must not be sent.
func (d *disk) fillIn(m *raft.Message) bool {
	args, ok := m.Body.(raft.InstallSnapshotArgs)
	if !ok || args.Length == 0 {
		return true
	}
	all := d.find(args.Snapshot)
	if uint64(len(all)) < args.Offset+args.Length {
		return false
	}
	args.Data = all[args.Offset : args.Offset+args.Length]
	m.Body = args
	return true
}

// receive writes a part of a snapshot. After the last part it returns SnapshotStored or
// SnapshotDamaged, before that nil.
func (d *disk) receive(c raft.Chunk) (raft.Event, error) {
	if c.Offset == 0 {
		d.incoming = nil
	}
	if uint64(len(d.incoming)) != c.Offset {
		return nil, errors.New("a part of a snapshot is given to the disk out of order")
	}
	d.incoming = append(slices.Clone(d.incoming), c.Data...)
	if !c.Last() {
		return nil, nil
	}
	whole := savedSnapshot{c.Snapshot, d.incoming}
	d.incoming = nil
	if checksum(whole.bytes) != whole.Checksum {
		return raft.SnapshotDamaged{Snapshot: c.Snapshot}, nil
	}
	d.publish(whole)
	return raft.SnapshotStored{Snapshot: c.Snapshot}, nil
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// fillDisk sets what a server finds at its first start.
func (w *world) fillDisk(id raft.ServerID, saved raft.PersistentState) error {
	if len(w.servers) > 0 {
		return fmt.Errorf("what disk %d holds at the start is said before the cluster begins", id)
	}
	saved.Entries = slices.Clone(saved.Entries) // the disk changes them in place, and a story can be played again
	w.disks[id] = saved
	return nil
}

func (w *world) setSlow(id raft.ServerID, slow bool) error {
	s, err := w.server(id)
	if err != nil {
		return err
	}
	if s.writing {
		return fmt.Errorf("disk %d is being written", id)
	}
	s.disk.slow = slow
	return nil
}

// loseDisk gives a server that is down an empty disk. The server then starts like one that
// waits to be added.
func (w *world) loseDisk(id raft.ServerID) error {
	s, err := w.server(id)
	if err != nil {
		return err
	}
	if s.core != nil {
		return fmt.Errorf("server %d is running", id)
	}
	*s = server{id: id, joins: true, replaces: true}
	return nil
}

// saves finishes the write of a slow disk.
func (w *world) saves(id raft.ServerID) error {
	s, err := w.running(id)
	if err != nil {
		return err
	}
	if !s.writing {
		return fmt.Errorf("disk %d has nothing to write", id)
	}
	s.writing = false
	if err := w.afterWrite(s); err != nil {
		return err
	}
	return w.runLoop(s)
}

// parseDisk reads "disk 1 slow", "disk 1 fast", "disk 1 lost" and "disk 1 holds LOG [term T] [vote V]".
func (p *parser) parseDisk(words []string) (func(*world) error, error) {
	if len(words) < 2 {
		return nil, errStatement
	}
	n, err := number(words[0])
	if err != nil {
		return nil, err
	}
	id := raft.ServerID(n)
	switch {
	case words[1] == "holds":
		saved, err := parsePersistentState(words[2:])
		return func(w *world) error { return w.fillDisk(id, saved) }, err
	case len(words) == 2 && words[1] == "slow":
		return func(w *world) error { return w.setSlow(id, true) }, nil
	case len(words) == 2 && words[1] == "fast":
		return func(w *world) error { return w.setSlow(id, false) }, nil
	case len(words) == 2 && words[1] == "lost":
		return func(w *world) error { return w.loseDisk(id) }, nil
	}
	return nil, errStatement
}

func parsePersistentState(words []string) (s raft.PersistentState, err error) {
	at := 0
	for at < len(words) && strings.Contains(words[at], ":") {
		at++
	}
	if s.Entries, err = parseLog(words[:at]); err != nil {
		return s, err
	}
	if n := len(s.Entries); n > 0 {
		s.CurrentTerm = s.Entries[n-1].Term
	}
	for ; at < len(words); at += 2 {
		if at+1 == len(words) {
			return s, errStatement
		}
		n, err := number(words[at+1])
		if err != nil {
			return s, err
		}
		switch words[at] {
		case "term":
			s.CurrentTerm = raft.Term(n)
		case "vote":
			s.VotedFor = raft.ServerID(n)
		default:
			return s, errStatement
		}
	}
	return s, nil
}

// parseLog reads entries as term:command. "-" is a leader's empty entry.
func parseLog(words []string) ([]raft.LogEntry, error) {
	var entries []raft.LogEntry
	for _, word := range words {
		t, command, ok := strings.Cut(word, ":")
		term, err := number(t)
		if !ok || err != nil || command == "" {
			return nil, fmt.Errorf("an entry is term:command, term:- or term:{configuration}, not %q", word)
		}
		e := raft.LogEntry{Term: raft.Term(term), Command: []byte(command)}
		if command == "-" {
			e.Kind, e.Command = raft.EntryEmpty, nil
		}
		if inner, ok := strings.CutPrefix(command, "{"); ok && strings.HasSuffix(inner, "}") {
			c, err := configurationOf(strings.TrimSuffix(inner, "}"))
			if err != nil {
				return nil, err
			}
			e.Kind, e.Command = raft.EntryConfiguration, c.AppendTo(nil)
		}
		entries = append(entries, e)
	}
	return entries, nil
}

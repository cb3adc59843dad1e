package parts

import (
	"encoding/json"

	part "raftkv/part8-membership"
	"raftkv/raft"
)

// This file translates the entries, snapshots and messages of parts 6 to 8.

var raftKinds = map[part.EntryKind]raft.EntryKind{
	part.EntryCommand: raft.EntryCommand, part.EntryEmpty: raft.EntryEmpty,
	part.EntrySnapshot: raft.EntrySnapshot, part.EntryConfiguration: raft.EntryConfiguration,
}

func configurationOf(c part.Configuration) raft.Configuration { return recast[raft.Configuration](c) }

func entryOfRaft(e part.LogEntry) raft.LogEntry {
	entry := raft.LogEntry{Term: raft.Term(e.Term), Kind: raftKinds[e.Kind], Command: e.Command}
	if e.Kind == part.EntryConfiguration {
		entry.Command = configurationOf(e.Configuration).AppendTo(nil)
	}
	return entry
}

func entriesOfRaft(entries []part.LogEntry) (all []raft.LogEntry) {
	for _, e := range entries {
		all = append(all, entryOfRaft(e))
	}
	return all
}

func entriesOfPart(entries []raft.LogEntry) (all []part.LogEntry) {
	for _, e := range entries {
		entry := part.LogEntry{Term: part.Term(e.Term), Command: e.Command}
		switch e.Kind {
		case raft.EntryEmpty:
			entry.Kind = part.EntryEmpty
		case raft.EntryConfiguration:
			c, err := raft.DecodeConfiguration(e.Command)
			must(err)
			entry.Kind, entry.Command, entry.Configuration = part.EntryConfiguration, nil, recast[part.Configuration](c)
		}
		all = append(all, entry)
	}
	return all
}

// encodeLabel returns the bytes that a part gets as the data of a snapshot. They encode only the
// snapshot's label, that is, its metadata. This is enough because a part never reads the data. The
// real state stays on the simulated disk.
func encodeLabel(label raft.Snapshot) []byte {
	data, err := json.Marshal(label)
	must(err)
	return data
}

func decodeLabel(data []byte) (label raft.Snapshot) {
	must(json.Unmarshal(data, &label))
	return label
}

// must panics if err is not nil. The simulator and the scripted tests in docs/stories report a
// panic as a test failure.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

// label returns the metadata of a part's snapshot. The index, the term and the voters come from the
// part and not from the encoded label, so that the checks notice if the part gets them wrong.
func (n *partAdapter) label(s part.Snapshot) raft.Snapshot {
	label := decodeLabel(s.Data)
	label.Index, label.Term = raft.Index(s.Index), raft.Term(s.Term)
	if c := configurationOf(s.Configuration); n.number >= 8 {
		label.Configuration.Voters, label.Configuration.OldVoters = c.Voters, c.OldVoters
	}
	return label
}

// stateOfPart converts the saved state of package raft to that of a part. A part's log begins right
// after its snapshot, so entries that the snapshot covers are dropped.
func stateOfPart(saved raft.PersistentState) part.PersistentState {
	state := part.PersistentState{
		CurrentTerm: part.Term(saved.CurrentTerm), VotedFor: part.ServerID(saved.VotedFor),
		Entries: entriesOfPart(saved.Entries[saved.Snapshot.Index-saved.Start.Index:]),
	}
	if saved.Snapshot.Index > 0 {
		state.Snapshot = recast[part.Snapshot](saved.Snapshot)
		state.Snapshot.Data = encodeLabel(saved.Snapshot)
	}
	return state
}

// save translates a part's Save, and returns the index up to which the log must be compacted, or 0.
// When a part saves a snapshot, it rewrites the rest of its log. Package raft instead drops the
// entries that the snapshot covers, or, if reset is true, discards the whole log.
func (n *partAdapter) save(s part.Save, reset bool) (save raft.Save, compact raft.Index) {
	save = raft.Save{CurrentTerm: raft.Term(s.CurrentTerm), VotedFor: raft.ServerID(s.VotedFor)}
	if s.Snapshot.Index == 0 {
		save.FirstIndex, save.Entries = raft.Index(s.FirstIndex), entriesOfRaft(s.Entries)
		return save, 0
	}
	n.snapshot = n.label(s.Snapshot)
	if !reset {
		return save, n.snapshot.Index
	}
	save.Reset = raft.LogPosition{Index: n.snapshot.Index, Term: n.snapshot.Term}
	return save, 0
}

func (n *partAdapter) messages(messages []part.Message) (all []raft.Message) {
	for _, m := range messages {
		sent := message(m.From, m.To, recast[raft.Body](m.Body))
		switch body := sent.Body.(type) {
		case raft.AppendEntriesArgs:
			body.Entries = entriesOfRaft(m.Body.(part.AppendEntriesArgs).Entries)
			sent.Body, n.round = body, body.Round
		case raft.InstallSnapshotArgs:
			args := m.Body.(part.InstallSnapshotArgs)
			body.Snapshot = n.label(part.Snapshot{Index: args.LastIncludedIndex, Term: args.LastIncludedTerm, Data: args.Data, Configuration: args.Configuration})
			body.Length, body.Data = body.Snapshot.Size, nil // the server fills in the bytes
			sent.Body, n.round = body, body.Round
		case raft.PreVoteArgs:
			body.Round = m.Body.(part.PreVoteArgs).Attempt
			sent.Body = body
		case raft.PreVoteReply:
			body.Round = m.Body.(part.PreVoteReply).Attempt
			sent.Body = body
		}
		all = append(all, sent)
	}
	return all
}

func messageOfPart(m raft.Message) part.Message {
	got := recast[part.Message](m)
	switch body := got.Body.(type) {
	case part.AppendEntriesArgs:
		body.Entries = entriesOfPart(m.Body.(raft.AppendEntriesArgs).Entries)
		got.Body = body
	case part.InstallSnapshotArgs:
		label := m.Body.(raft.InstallSnapshotArgs).Snapshot
		body.LastIncludedIndex, body.LastIncludedTerm = part.Index(label.Index), part.Term(label.Term)
		body.Configuration, body.Data = recast[part.Configuration](label.Configuration), encodeLabel(label)
		got.Body = body
	case part.PreVoteArgs:
		body.Attempt = m.Body.(raft.PreVoteArgs).Round
		got.Body = body
	case part.PreVoteReply:
		body.Attempt = m.Body.(raft.PreVoteReply).Round
		got.Body = body
	}
	return got
}

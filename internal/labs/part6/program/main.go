// Command program runs one server of a student's part 6. raftlab compiles it with the student's files, and
// the checks control it through standard input and output.
package main

import (
	"encoding/json"

	"raftkv/internal/labs/raftwire"
	raft "raftkv/part6-snapshots"
	"raftkv/rafttest"
	"raftkv/rafttest/part6"
	"raftkv/rafttest/program"
)

func main() {
	raftwire.LimitStack()
	if serveAlone() {
		return
	}
	format := program.FormatOf[raft.MapStorage](
		[]raft.Body{
			raft.RequestVoteArgs{}, raft.RequestVoteReply{}, raft.AppendEntriesArgs{}, raft.AppendEntriesReply{},
			raft.InstallSnapshotArgs{}, raft.InstallSnapshotReply{},
		},
		func(m raft.Message) raft.Body { return m.Body },
		func(from, to int, body raft.Body) raft.Message {
			return raft.Message{From: raft.ServerID(from), To: raft.ServerID(to), Body: body}
		},
	)
	format.Load = func(disk *raft.MapStorage, data json.RawMessage) {
		var p raft.PersistentState
		if err := json.Unmarshal(data, &p); err != nil {
			panic(err)
		}
		_ = disk.Save(raft.Save{ // never fails
			CurrentTerm: p.CurrentTerm, VotedFor: p.VotedFor, Snapshot: p.Snapshot, FirstIndex: p.Snapshot.Index + 1, Entries: p.Entries,
		})
	}
	format.Save = func(disk *raft.MapStorage) any {
		p, _ := disk.Load() // never fails
		return p
	}
	if raftwire.ServeSearch(format, newAdapter) {
		return
	}
	raftwire.Part[raft.ServerID, raft.MapStorage, raft.Event]{
		Format: format,
		Events: []raft.Event{raft.Compact{}},
		Start:  start,
	}.Serve()
}

func start(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage, s raftwire.Start[raft.ServerID]) (rafttest.Node, rafttest.Effects) {
	if s.Service {
		return part6.NewService(id, peers, disk)
	}
	report := func(out raft.Effects) {
		for _, e := range out.Commit {
			if e.Kind == raft.EntrySnapshot {
				s.Report(raftwire.Output{Index: int(e.Index), Term: int(e.Term)})
			}
		}
	}
	// node.Watch can be called only after the node has started, so it misses the effects of the start.
	// Start a second ConsensusModule from the same saved state, and report its effects instead.
	saved, _ := disk.Load() // never fails
	node, effects := part6.NewNode(id, peers, disk)
	raftwire.Silently(func() {
		_, out := raft.NewConsensusModule(id, peers, saved)
		report(out)
	})
	node.Watch(report)
	return node, effects
}

// Command program runs one server of a student's part 7. raftlab compiles it with the student's files, and
// the checks control it through standard input and output.
package main

import (
	"encoding/json"
	"errors"
	"os"
	"slices"

	"raftkv/internal/labs/raftwire"
	raft "raftkv/part7-reads"
	"raftkv/rafttest"
	"raftkv/rafttest/part7"
	"raftkv/rafttest/program"
)

func main() {
	raftwire.LimitStack()
	if serveAlone() {
		return
	}
	if slices.Contains(os.Args[1:], raftwire.Overlap) {
		program.Loop(func([]byte) any { return getOverlapsApply() })
		return
	}
	format := program.FormatOf[raft.MapStorage](
		[]raft.Body{
			raft.RequestVoteArgs{}, raft.RequestVoteReply{}, raft.AppendEntriesArgs{}, raft.AppendEntriesReply{},
			raft.InstallSnapshotArgs{}, raft.InstallSnapshotReply{}, raft.PreVoteArgs{}, raft.PreVoteReply{},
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
		Events: []raft.Event{raft.Compact{}, raft.Read{}},
		Start:  start,
	}.Serve()
}

func start(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage, s raftwire.Start[raft.ServerID]) (rafttest.Node, rafttest.Effects) {
	if s.Service {
		return part7.NewService(id, peers, disk)
	}
	report := func(out raft.Effects) {
		for _, e := range out.Commit {
			if e.Kind == raft.EntrySnapshot {
				s.Report(raftwire.Output{Index: int(e.Index), Term: int(e.Term)})
			}
		}
		for _, r := range out.Reads {
			o := raftwire.Output{Read: uint64(r.ID), Refused: r.Err != nil, Index: int(r.Index)}
			if notLeader, ok := errors.AsType[*raft.NotLeaderError](r.Err); ok {
				o.Leader = new(int(notLeader.Leader))
			}
			s.Report(o)
		}
	}
	// node.Watch can be called only after the node has started, so it misses the effects of the start.
	// Start a second ConsensusModule from the same saved state, and report its effects instead.
	saved, _ := disk.Load() // never fails
	node, effects := part7.NewNode(id, peers, disk)
	raftwire.Silently(func() {
		_, out := raft.NewConsensusModule(id, peers, saved)
		report(out)
	})
	node.Watch(report)
	return node, effects
}

// Command program runs one server of a student's part 8. raftlab compiles it with the student's files, and
// the checks control it through standard input and output.
package main

import (
	"encoding/json"
	"errors"

	"raftkv/internal/labs/raftwire"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/part8"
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
			raft.InstallSnapshotArgs{}, raft.InstallSnapshotReply{}, raft.PreVoteArgs{}, raft.PreVoteReply{},
			raft.TimeoutNowArgs{},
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
		Events: []raft.Event{raft.Compact{}, raft.Read{}, raft.TransferLeadership{}},
		Start:  start,
	}.Serve()
}

func start(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage, s raftwire.Start[raft.ServerID]) (rafttest.Node, rafttest.Effects) {
	if s.Founders == nil {
		s.Founders = append([]raft.ServerID{id}, peers...)
	}
	newNode, newService := part8.NewNodeOf(s.Founders...), part8.NewServiceOf(s.Founders...)
	stopEndless := endlessChangeGuard()
	if s.Service {
		service, effects := newService(id, peers, disk)
		service.Watch(stopEndless)
		return service, effects
	}
	report := func(out raft.Effects) {
		stopEndless(out)
		for _, e := range out.Commit {
			if e.Kind == raft.EntrySnapshot {
				s.Report(raftwire.Output{Index: int(e.Index), Term: int(e.Term)})
			}
		}
		for _, r := range out.Reads {
			s.Report(raftwire.Output{Read: uint64(r.ID), Refused: r.Err != nil, Leader: leaderIn(r.Err), Index: int(r.Index)})
		}
		if out.ChangeErr != nil {
			s.Report(raftwire.Output{Change: true, Leader: leaderIn(out.ChangeErr)})
		}
	}
	// node.Watch can be called only after the node has started, so it misses the effects of the start.
	// Start a second ConsensusModule from the same saved state, and report its effects instead.
	saved, _ := disk.Load() // never fails
	node, effects := newNode(id, peers, disk)
	raftwire.Silently(func() {
		_, out := raft.NewConsensusModule(id, s.Founders, saved)
		report(out)
	})
	node.Watch(report)
	return node, effects
}

// leaderIn returns the server that a NotLeaderError names, or nil for another error.
func leaderIn(err error) *int {
	if notLeader, ok := errors.AsType[*raft.NotLeaderError](err); ok {
		return new(int(notLeader.Leader))
	}
	return nil
}

// endlessChangeGuard returns a function that fails the program if more than ten steps in a row append a
// configuration. Each disk write causes another step, so code with this bug would never finish its
// event.
func endlessChangeGuard() func(raft.Effects) {
	inARow := 0
	return func(out raft.Effects) {
		if n := len(out.Save.Entries); n == 0 || out.Save.Entries[n-1].Kind != raft.EntryConfiguration {
			inARow = 0
		} else if inARow++; inARow > 10 {
			panic(rafttest.Failure("begins the same change again and again, without end: does beginChange clear cm.change?"))
		}
	}
}

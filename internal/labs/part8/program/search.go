package main

import (
	"raftkv/internal/labs/search"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// adapter makes the student's ConsensusModule a [search.Server].
type adapter struct {
	cm   *raft.ConsensusModule
	disk *raft.MapStorage
	save raft.Save // of the latest step
}

func newAdapter(disk *raft.MapStorage) search.Server { return &adapter{disk: disk} }

func (a *adapter) Step(in search.Input) search.Effects {
	var out raft.Effects
	if in.Kind == search.Start {
		saved, _ := a.disk.Load() // never fails
		a.cm, out = raft.NewConsensusModule(raft.ServerID(in.Server), search.IDs[raft.ServerID](in.Voters), saved)
	} else {
		out = a.cm.Step(a.event(in))
	}
	a.save = out.Save
	s := a.cm.Status()
	return search.Effects{
		Send: rafttest.Map(out.Send, message), Commit: rafttest.Map(out.Commit, committed), Timers: search.Timers(out.Timers[:]),
		Save: out.Save.Needed(), SendAfter: rafttest.Map(out.SendAfter, message),
		Reads: rafttest.Map(out.Reads, readResult),
		Status: search.Status{
			State: s.State.String(), Term: int(s.Term), VotedFor: int(s.VotedFor), CommitIndex: int(s.CommitIndex), LastIndex: int(s.LastIndex),
			SnapshotIndex: int(s.SnapshotIndex), SnapshotTerm: int(s.SnapshotTerm),
			Configuration: configuration(s.Configuration),
		},
	}
}

// event returns the part's event for an input. For Saved, it first writes the disk.
func (a *adapter) event(in search.Input) raft.Event {
	switch in.Kind {
	case search.ElectionTimeout:
		return raft.ElectionTimeout{}
	case search.HeartbeatTimeout:
		return raft.HeartbeatTimeout{}
	case search.ContactTimeout:
		return raft.ContactTimeout{}
	case search.Submit:
		return raft.Submit{Command: in.Data}
	case search.Compact:
		return raft.Compact{Index: raft.Index(in.Index), Data: in.Data}
	case search.Read:
		now, leaseEnd := in.Clock()
		return raft.Read{ID: raft.ReadID(in.Index), Now: now, LeaseEnd: leaseEnd}
	case search.ChangeVoters:
		return raft.ChangeConfiguration{Voters: search.IDs[raft.ServerID](in.Voters)}
	case search.Saved:
		_ = a.disk.Save(a.save) // never fails
		s := a.cm.Status()
		return raft.Saved{Index: s.LastIndex, Term: s.Term}
	}
	return in.Message.(raft.Event)
}

func (a *adapter) Entry(index int) search.Entry {
	e, _ := a.cm.Entry(raft.Index(index))
	return search.Entry{
		Index: index, Term: int(e.Term), Kind: uint8(e.Kind), NotACommand: e.Kind != raft.EntryCommand,
		Command: e.Command, Configuration: configuration(e.Configuration),
	}
}

func committed(e raft.CommitEntry) search.Entry {
	return search.Entry{Index: int(e.Index), Term: int(e.Term), Kind: uint8(e.Kind), Command: e.Command, Snapshot: e.Kind == raft.EntrySnapshot}
}

func message(m raft.Message) search.Message {
	sent := search.NewMessage(m, m.To, m.Term(), m.Body)
	switch body := m.Body.(type) {
	case raft.RequestVoteReply:
		sent.Votes = body.VoteGranted
	case raft.AppendEntriesReply:
		if body.Success {
			sent.Confirms = int(body.MatchIndex)
		}
	case raft.InstallSnapshotReply:
		if body.AskedTerm == body.Term {
			sent.Confirms = int(body.MatchIndex)
		}
	}
	return sent
}

func readResult(r raft.ReadResult) search.ReadResult {
	return search.ReadResult{ID: int(r.ID), Index: int(r.Index), Refused: r.Err != nil}
}

func configuration(c raft.Configuration) search.Configuration {
	return search.Configuration{Voters: search.SetOf(c.Voters), OldVoters: search.SetOf(c.OldVoters)}
}

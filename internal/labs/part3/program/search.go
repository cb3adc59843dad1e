package main

import (
	"raftkv/internal/labs/search"
	raft "raftkv/part3-persistence"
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
		Status: search.Status{
			State: s.State.String(), Term: int(s.Term), VotedFor: int(s.VotedFor), CommitIndex: int(s.CommitIndex), LastIndex: int(s.LastIndex),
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
	case search.Submit:
		return raft.Submit{Command: in.Data}
	case search.Saved:
		_ = a.disk.Save(a.save) // never fails
		s := a.cm.Status()
		return raft.Saved{Index: s.LastIndex, Term: s.Term}
	}
	return in.Message.(raft.Event)
}

func (a *adapter) Entry(index int) search.Entry {
	e, _ := a.cm.Entry(raft.Index(index))
	return search.Entry{Index: index, Term: int(e.Term), Kind: uint8(e.Kind), NotACommand: e.Kind != raft.EntryCommand, Command: e.Command}
}

func committed(e raft.CommitEntry) search.Entry {
	return search.Entry{Index: int(e.Index), Term: int(e.Term), Kind: uint8(e.Kind), Command: e.Command}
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
	}
	return sent
}

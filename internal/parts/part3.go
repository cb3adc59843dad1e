package parts

import (
	"errors"

	"raftkv/internal/core"
	part "raftkv/part3-persistence"
	"raftkv/raft"
	"raftkv/rafttest"
)

// Part3 starts the algorithm of part 3: a core.New.
func Part3(config raft.Config, saved raft.PersistentState) (core.Core, raft.Effects, error) {
	state := part.PersistentState{
		CurrentTerm: part.Term(saved.CurrentTerm),
		VotedFor:    part.ServerID(saved.VotedFor),
	}
	for _, e := range saved.Entries {
		state.Entries = append(state.Entries, part.LogEntry{
			Term:    part.Term(e.Term),
			Kind:    part.EntryKind(e.Kind),
			Command: e.Command,
		})
	}
	cm, out := part.NewConsensusModule(part.ServerID(config.ID), peers[part.ServerID](config), state)
	n := &part3{ConsensusModule: cm}
	return n, n.effects(out), nil
}

type part3 struct {
	*part.ConsensusModule
	timers timers
}

// body3 lets a message of part 3 travel inside one of package raft.
type body3 struct{ part.Body }

func (b body3) String() string { return rafttest.Describe(b.Body) }

func (b body3) SenderTerm() raft.Term { return raft.Term(b.Body.SenderTerm()) }

func (n *part3) Step(event raft.Event) raft.Effects {
	switch ev := event.(type) {
	case raft.ElectionTimeout:
		if ev.Number == n.timers.running[part.ElectionTimer] {
			return n.effects(n.ConsensusModule.Step(part.ElectionTimeout{}))
		}
	case raft.HeartbeatTimeout:
		if ev.Number == n.timers.running[part.HeartbeatTimer] {
			return n.effects(n.ConsensusModule.Step(part.HeartbeatTimeout{}))
		}
	case raft.Message:
		return n.effects(n.ConsensusModule.Step(part.Message{
			From: part.ServerID(ev.From),
			To:   part.ServerID(ev.To),
			Body: ev.Body.(body3).Body,
		}))
	case raft.Saved:
		return n.effects(n.ConsensusModule.Step(part.Saved{Index: part.Index(ev.Index), Term: part.Term(ev.Term)}))
	case raft.Submit:
		var effects raft.Effects
		for _, command := range ev.Commands {
			effects.Merge(n.effects(n.ConsensusModule.Step(part.Submit{Command: command})))
		}
		return effects
	}
	return raft.Effects{}
}

func (n *part3) effects(out part.Effects) (effects raft.Effects) {
	if s := out.Submitted; s.Index != 0 {
		effects.Submitted = []raft.Submitted{{FirstIndex: raft.Index(s.Index), Term: raft.Term(s.Term)}}
	} else if refused := (*part.NotLeaderError)(nil); errors.As(s.Err, &refused) {
		err := &raft.NotLeaderError{Leader: raft.ServerID(refused.Leader), Term: raft.Term(refused.Term)}
		effects.Submitted = []raft.Submitted{{Err: err}}
	}
	for _, e := range out.Commit {
		effects.Commit = append(effects.Commit, raft.CommitEntry{
			Index:   raft.Index(e.Index),
			Term:    raft.Term(e.Term),
			Kind:    raft.EntryKind(e.Kind),
			Command: e.Command,
		})
	}
	if s := out.Save; s.Needed() {
		effects.Save = raft.Save{
			CurrentTerm: raft.Term(s.CurrentTerm),
			VotedFor:    raft.ServerID(s.VotedFor),
			FirstIndex:  raft.Index(s.FirstIndex),
		}
		for _, e := range s.Entries {
			effects.Save.Entries = append(effects.Save.Entries, entry3(e))
		}
	}
	effects.Send, effects.SendAfter = messages3(out.Send), messages3(out.SendAfter)
	effects.Timers = changes(&n.timers, out.Timers[:])
	return effects
}

func (n *part3) Status() raft.Status {
	s := n.ConsensusModule.Status()
	return raft.Status{
		ID:          raft.ServerID(s.ID),
		State:       state(s.State.String()),
		Term:        raft.Term(s.Term),
		VotedFor:    raft.ServerID(s.VotedFor),
		LeaderID:    raft.ServerID(s.LeaderID),
		CommitIndex: raft.Index(s.CommitIndex),
		LastApplied: raft.Index(s.LastApplied),
		SavedIndex:  raft.Index(s.SavedIndex),
		LastIndex:   raft.Index(s.LastIndex),
		LastTerm:    raft.Term(s.LastTerm),
	}
}

func (n *part3) Entry(i raft.Index) (raft.LogEntry, bool) {
	e, ok := n.ConsensusModule.Entry(part.Index(i))
	return entry3(e), ok
}

func (n *part3) Progress(peer raft.ServerID) (next, match raft.Index, ok bool) {
	nextIndex, matchIndex, ok := n.ConsensusModule.Progress(part.ServerID(peer))
	return raft.Index(nextIndex), raft.Index(matchIndex), ok
}

func messages3(messages []part.Message) (all []raft.Message) {
	for _, m := range messages {
		all = append(all, message(m.From, m.To, body3{m.Body}))
	}
	return all
}

func entry3(e part.LogEntry) raft.LogEntry {
	return raft.LogEntry{Term: raft.Term(e.Term), Kind: raft.EntryKind(e.Kind), Command: e.Command}
}

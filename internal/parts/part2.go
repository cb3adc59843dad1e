package parts

import (
	"errors"

	"raftkv/internal/core"
	part "raftkv/part2-commands"
	"raftkv/raft"
	"raftkv/rafttest"
)

// Part2 starts the algorithm of part 2: a core.New.
func Part2(config raft.Config, saved raft.PersistentState) (core.Core, raft.Effects, error) {
	if saved.CurrentTerm != 0 {
		return nil, raft.Effects{}, errNoDisk
	}
	cm, out := part.NewConsensusModule(part.ServerID(config.ID), peers[part.ServerID](config))
	n := &part2{ConsensusModule: cm}
	return n, n.effects(out), nil
}

type part2 struct {
	*part.ConsensusModule
	timers timers
}

// body2 lets a message of part 2 travel inside one of package raft.
type body2 struct{ part.Body }

func (b body2) String() string { return rafttest.Describe(b.Body) }

func (b body2) SenderTerm() raft.Term { return raft.Term(b.Body.SenderTerm()) }

func (n *part2) Step(event raft.Event) raft.Effects {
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
			Body: ev.Body.(body2).Body,
		}))
	case raft.Submit:
		var effects raft.Effects
		for _, command := range ev.Commands {
			effects.Merge(n.effects(n.ConsensusModule.Step(part.Submit{Command: command})))
		}
		return effects
	}
	return raft.Effects{}
}

func (n *part2) effects(out part.Effects) (effects raft.Effects) {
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
	for _, m := range out.Send {
		effects.SendAfter = append(effects.SendAfter, message(m.From, m.To, body2{m.Body}))
	}
	effects.Timers = changes(&n.timers, out.Timers[:])
	return effects
}

func (n *part2) Status() raft.Status {
	s := n.ConsensusModule.Status()
	return raft.Status{
		ID:          raft.ServerID(s.ID),
		State:       state(s.State.String()),
		Term:        raft.Term(s.Term),
		VotedFor:    raft.ServerID(s.VotedFor),
		LeaderID:    raft.ServerID(s.LeaderID),
		CommitIndex: raft.Index(s.CommitIndex),
		LastApplied: raft.Index(s.LastApplied),
		LastIndex:   raft.Index(s.LastIndex),
		LastTerm:    raft.Term(s.LastTerm),
	}
}

func (n *part2) Entry(i raft.Index) (raft.LogEntry, bool) {
	e, ok := n.ConsensusModule.Entry(part.Index(i))
	return raft.LogEntry{Term: raft.Term(e.Term), Kind: raft.EntryKind(e.Kind), Command: e.Command}, ok
}

func (n *part2) Progress(peer raft.ServerID) (next, match raft.Index, ok bool) {
	nextIndex, matchIndex, ok := n.ConsensusModule.Progress(part.ServerID(peer))
	return raft.Index(nextIndex), raft.Index(matchIndex), ok
}

package parts

import (
	"raftkv/internal/core"
	part "raftkv/part1-election"
	"raftkv/raft"
	"raftkv/rafttest"
)

// Part1 starts the algorithm of part 1: a core.New.
func Part1(config raft.Config, saved raft.PersistentState) (core.Core, raft.Effects, error) {
	if saved.CurrentTerm != 0 {
		return nil, raft.Effects{}, errNoDisk
	}
	cm, out := part.NewConsensusModule(part.ServerID(config.ID), peers[part.ServerID](config))
	n := &part1{ConsensusModule: cm}
	return n, n.effects(out), nil
}

type part1 struct {
	*part.ConsensusModule
	timers timers
}

// body1 lets a message of part 1 travel inside one of package raft.
type body1 struct{ part.Body }

func (b body1) String() string { return rafttest.Describe(b.Body) }

func (b body1) SenderTerm() raft.Term { return raft.Term(b.Body.SenderTerm()) }

func (n *part1) Step(event raft.Event) raft.Effects {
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
			Body: ev.Body.(body1).Body,
		}))
	}
	return raft.Effects{}
}

func (n *part1) effects(out part.Effects) (effects raft.Effects) {
	for _, m := range out.Send {
		effects.SendAfter = append(effects.SendAfter, message(m.From, m.To, body1{m.Body}))
	}
	effects.Timers = changes(&n.timers, out.Timers[:])
	return effects
}

func (n *part1) Status() raft.Status {
	s := n.ConsensusModule.Status()
	return raft.Status{
		ID:       raft.ServerID(s.ID),
		State:    state(s.State.String()),
		Term:     raft.Term(s.Term),
		VotedFor: raft.ServerID(s.VotedFor),
		LeaderID: raft.ServerID(s.LeaderID),
	}
}

func (n *part1) Entry(raft.Index) (raft.LogEntry, bool) { return raft.LogEntry{}, false }

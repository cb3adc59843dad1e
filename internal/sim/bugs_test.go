package sim

import (
	"testing"

	"raftkv/internal/core"
	"raftkv/raft"
)

// The invariants find most bugs of docs/zoo before any other check does. Here they are off, so
// a bug must show in different states, in a cluster that does not recover, or in a panic.
func TestBugsShowFromOutside(t *testing.T) {
	for name, spoil := range wrongEffects {
		t.Run(name, func(t *testing.T) {
			newCore := func(config raft.Config, saved raft.PersistentState) (core.Core, raft.Effects, error) {
				cm, effects, err := raft.NewConsensusModule(config, saved)
				return broken{cm, spoil}, effects, err
			}
			for seed := uint64(1); seed <= 100; seed++ {
				if r := RunSeed(Config{New: newCore, Profile: Full, withoutInvariants: true}, seed); r.Failure != nil {
					t.Logf("seed %d: %s: %.300s", seed, r.Failure.Kind, r.Failure.Text)
					return
				}
			}
			t.Error("no seed finds the bug")
		})
	}
}

// broken is package raft with wrong effects.
type broken struct {
	*raft.ConsensusModule
	spoil func(core.Core, *raft.Effects)
}

func (b broken) Step(event raft.Event) raft.Effects {
	effects := b.ConsensusModule.Step(event)
	b.spoil(b.ConsensusModule, &effects)
	return effects
}

var wrongEffects = map[string]func(core.Core, *raft.Effects){
	"entries are called committed when they are sent": func(c core.Core, e *raft.Effects) {
		for i := range e.Send {
			if a, ok := e.Send[i].Body.(raft.AppendEntriesArgs); ok {
				a.LeaderCommit = c.Status().LastIndex
				e.Send[i].Body = a
			}
		}
	},
	"a follower acknowledges what it refuses": func(_ core.Core, e *raft.Effects) {
		for i := range e.SendAfter {
			if r, ok := e.SendAfter[i].Body.(raft.AppendEntriesReply); ok && !r.Success && r.Term == r.AskedTerm {
				r.Success, r.MatchIndex = true, r.PrevLogIndex
				e.SendAfter[i].Body = r
			}
		}
	},
	"a follower is silent about what it lacks": func(_ core.Core, e *raft.Effects) {
		kept := e.SendAfter[:0]
		for _, m := range e.SendAfter {
			if r, ok := m.Body.(raft.AppendEntriesReply); !ok || r.Success || r.Term > r.AskedTerm {
				kept = append(kept, m)
			}
		}
		e.SendAfter = kept
	},
	"a committed entry is skipped": func(_ core.Core, e *raft.Effects) {
		if len(e.Commit) > 8 {
			e.Commit = append(e.Commit[:4:4], e.Commit[5:]...)
		}
	},
}

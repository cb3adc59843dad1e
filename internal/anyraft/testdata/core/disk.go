package core

import (
	"encoding/json"
	"slices"
)

type saved struct {
	Term, Vote, Base int
	Log              []entry
}

func (n *Node) save() {
	switch {
	case planted == "saves-later":
	case planted == "saves-only-with-entries" && slices.Equal(n.log, decode(n.disk).Log):
	default:
		n.write()
	}
}

func (n *Node) saveWithSnapshot() {
	vote := n.votedFor
	if planted == "snapshot-loses-vote" {
		n.votedFor = -1
	}
	n.save()
	n.votedFor = vote
}

func (n *Node) write() {
	log := n.log
	if planted == "longer-log-only-appended" {
		if old := decode(n.disk); n.base == old.Base && len(log) > len(old.Log) {
			log = append(old.Log, log[len(old.Log):]...)
		}
	}
	if n.votedFor >= 0 {
		n.lastSavedVote = n.votedFor
	}
	n.disk, _ = json.Marshal(saved{n.term, n.votedFor, n.base, log})
	n.world.Save(n.disk, n.snapshot)
}

func decode(state []byte) saved {
	s := saved{Vote: -1, Log: []entry{{}}}
	_ = json.Unmarshal(state, &s) // a new disk is empty
	for i, e := range s.Log {
		if number, ok := e.Command.(float64); ok {
			s.Log[i].Command = int(number)
		}
	}
	return s
}

func (n *Node) load(state, snapshot []byte) {
	s := decode(state)
	switch planted {
	case "term-not-loaded":
		s.Term, s.Vote = 0, -1
	case "log-not-loaded":
		s.Log = s.Log[:1]
	}
	n.disk = state
	n.term, n.votedFor, n.base, n.snapshot, n.log = s.Term, s.Vote, s.Base, snapshot, s.Log
	n.commit, n.applied = n.base, n.base
}

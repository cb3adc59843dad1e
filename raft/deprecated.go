package raft

// Nothing in this file is part of the algorithm. You can skip it.

import (
	"encoding/binary"
	"maps"
	"slices"
)

// Clone returns an independent copy.
//
// Deprecated: to go back to a state, step a new ConsensusModule through the same events.
func (cm *ConsensusModule) Clone() *ConsensusModule {
	c := *cm
	c.log.entries = slices.Clip(cm.log.entries) // entries never change, and after Clip an append copies the slice
	c.configurations = slices.Clone(cm.configurations)
	c.votesReceived = maps.Clone(cm.votesReceived)
	c.nextIndex = maps.Clone(cm.nextIndex)
	c.matchIndex = maps.Clone(cm.matchIndex)
	c.preVote.votes = maps.Clone(cm.preVote.votes)
	c.preVote.heard = maps.Clone(cm.preVote.heard)
	c.preVote.heardBefore = maps.Clone(cm.preVote.heardBefore)
	c.reads.acked = maps.Clone(cm.reads.acked)
	c.reads.waiting = slices.Clone(cm.reads.waiting)
	c.reads.asked = slices.Clone(cm.reads.asked)
	c.transfer.waiting = slices.Clone(cm.transfer.waiting)
	if cm.windows != nil {
		c.windows = make(map[ServerID]*window, len(cm.windows))
		for _, p := range cm.peerIDs {
			w := *cm.windows[p]
			w.ends = slices.Clone(w.ends)
			c.windows[p] = &w
		}
	}
	return &c
}

// AppendState appends an encoding of all the state that decides what this server does next in elections
// and replication. It maps each server id through the function name, so that a model checker can
// recognize two states that differ only in their ids. It leaves out the sequence numbers of timers and
// rounds, and the state of reads, transfers, snapshots and membership changes.
//
// Deprecated: use [ConsensusModule.Status].
func (cm *ConsensusModule) AppendState(b []byte, name func(ServerID) ServerID) []byte {
	number := func(v uint64) { b = binary.AppendUvarint(b, v) }
	set := func(has map[ServerID]bool) {
		var bits uint64
		for _, id := range cm.configuration.Members() {
			if has[id] {
				bits |= 1 << name(id)
			}
		}
		number(bits)
	}
	someone := func(id ServerID) {
		if id != None {
			id = name(id)
		}
		number(uint64(id))
	}
	someone(cm.id)
	number(uint64(cm.state))
	someone(cm.leaderID)
	number(uint64(cm.currentTerm))
	someone(cm.votedFor)
	number(uint64(cm.log.first))
	number(uint64(len(cm.log.entries)))
	for _, e := range cm.log.entries {
		number(uint64(e.Term))
		number(uint64(e.Kind))
		number(uint64(len(e.Command)))
		b = append(b, e.Command...)
	}
	for _, i := range [...]Index{cm.commitIndex, cm.lastApplied, cm.delivered, cm.savedIndex} {
		number(uint64(i))
	}
	number(uint64(cm.savedTerm))
	set(cm.votesReceived)
	number(cm.preVote.round)
	set(cm.preVote.votes)
	set(cm.preVote.heard)
	if cm.preVote.leaderContact {
		number(1)
	} else {
		number(0)
	}
	for kind := range cm.timers {
		number(uint64(min(cm.timers[kind], 1))) // whether the timer is running
	}
	if cm.state != Leader {
		return b
	}
	peers := slices.Clone(cm.peerIDs)
	slices.SortFunc(peers, func(x, y ServerID) int { return int(name(x)) - int(name(y)) })
	for _, p := range peers {
		number(uint64(cm.nextIndex[p]))
		number(uint64(cm.matchIndex[p]))
		w := cm.windows[p]
		if w.probing {
			number(1)
		} else {
			number(0)
		}
		number(uint64(len(w.ends)))
		for _, end := range w.ends {
			number(uint64(end.last))
		}
	}
	return b
}

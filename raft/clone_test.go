package raft

import (
	"maps"
	"slices"
)

// Clone returns an independent copy.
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

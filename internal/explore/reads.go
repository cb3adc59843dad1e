package explore

import (
	"fmt"

	"raftkv/cmd/raftkv/page"
	"raftkv/rafttest"
)

// This file has what the explorer shows of reads that skip the log, from part 7 on.

// waitingReads returns how many reads wait until a majority confirms that a server leads.
func waitingReads(s *rafttest.Server) int {
	if node, ok := s.Node().(interface{ WaitingReads() int }); ok {
		return node.WaitingReads()
	}
	return 0
}

// tellReads returns a sentence on what a step has done with the waiting reads of a server, or "" if
// their number has not changed.
func tellReads(was, now page.Server) string {
	switch {
	case now.Reads > was.Reads:
		return fmt.Sprintf("The read waits until a majority confirms that server %d is still the leader.", now.ID)
	case now.Reads == was.Reads:
		return ""
	case now.State != "leader":
		return "It rejects the pending read."
	}
	return fmt.Sprintf("A majority has confirmed server %d’s leadership since the read arrived, so it can answer.", now.ID)
}

// tellStale returns a sentence if a client has just read a stale or wrong value, and otherwise "".
func (e *explorer) tellStale() string {
	if !e.part.hasReads || e.stale {
		return ""
	}
	for _, c := range e.world.Clients {
		if len(c.Calls) > 0 && c.Calls[0].Ended == e.world.Now && isRead(c.Calls[0]) && e.kv.Linearizable() != nil {
			e.stale = true // after one stale read the history is never linearizable, so later reads cannot be checked
			return "No order of the calls explains this result, so the store is not linearizable."
		}
	}
	return ""
}

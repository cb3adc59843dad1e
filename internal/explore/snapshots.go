package explore

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
	"raftkv/rafttest"
)

// This file has what the explorer shows of snapshots, from part 6 on.

// snapshotIndex returns the index of the last entry that a server's snapshot covers, or 0 if it has
// no snapshot. For a server that is down, it returns the index from before the crash.
func (g *game) snapshotIndex(s *rafttest.Server) int {
	if node, ok := s.Node().(rafttest.SnapshotNode); ok {
		g.snapshots[s.ID()], _ = node.Snapshot()
	}
	return g.snapshots[s.ID()]
}

// lastRequestIDs returns a copy of a server's lastRequestIDPerClient; nil if it is down or has none.
func lastRequestIDs(s *rafttest.Server) map[int64]int64 {
	if service, ok := s.Node().(interface{ LastRequestIDs() map[int64]int64 }); ok {
		return maps.Clone(service.LastRequestIDs())
	}
	return nil
}

// memory is what the explorer tracks of a server's deduplication table.
type memory struct {
	lastRequestIDs map[int64]int64 // the table in the previous frame
	twice          map[int]bool    // by index: the entries that the server has executed although they are duplicates
}

// showSnapshot adds a server's snapshot and its deduplication table to shown. If a snapshot has lost
// the table, the server takes a duplicate for a new request, so showSnapshot removes the entry's mark.
func (e *explorer) showSnapshot(s *rafttest.Server, was page.Server, shown *page.Server) {
	shown.Snapshot = e.snapshotIndex(s)
	before := e.memories[s.ID()]
	now := memory{lastRequestIDs(s), map[int]bool{}}
	for i, entry := range shown.Log {
		var c kvCommand
		if !entry.Repeated || json.Unmarshal(s.Log()[i].Command, &c) != nil {
			continue
		}
		doneBefore := slices.ContainsFunc(shown.Log[:min(i, was.Commit)], func(o page.Entry) bool { return o.By == entry.By })
		forgotten := doneBefore && before.lastRequestIDs[c.ClientID] < c.RequestID
		if before.twice[i+1] || s.Running() && i >= max(was.Commit, shown.Snapshot) && forgotten {
			now.twice[i+1], shown.Log[i].Repeated = true, false
		}
	}
	e.memories[s.ID()] = now
	if e.part.name == "part6" && s.Running() { // the later parts use this space on the page for reads and voters
		shown.Remembers = []string{}
		for _, client := range slices.Sorted(maps.Keys(now.lastRequestIDs)) {
			shown.Remembers = append(shown.Remembers, requestName(client, now.lastRequestIDs[client]))
		}
	}
}

// tellSnapshot returns a sentence on what a snapshot has changed in a step of a server, or "". If the
// server executes a duplicate, tellSnapshot also adds a box to the picture.
func (e *explorer) tellSnapshot(was, now page.Server) string {
	for i := was.Commit; i < now.Commit; i++ {
		if e.memories[now.ID].twice[i+1] {
			note := fmt.Sprintf("has forgotten request %s and executes it again", now.Log[i].By)
			e.boxes = append(e.boxes, figure.Row{Frame: len(e.frames), Column: now.ID, Notes: []string{note}, Decision: true})
			return fmt.Sprintf("Server %d does not remember request %s, so it executes the request a second time.", now.ID, now.Log[i].By)
		}
	}
	switch {
	case now.Snapshot <= was.Snapshot:
		return ""
	case now.Snapshot > was.Commit:
		return fmt.Sprintf("Server %d installs the snapshot, which covers entries 1 to %d.", now.ID, now.Snapshot)
	}
	return fmt.Sprintf("Server %d takes a snapshot and discards entries 1 to %d.", now.ID, now.Snapshot)
}

package kvservice

import (
	"cmp"
	"slices"
	"sync/atomic"

	"raftkv/kvservice/store"
	"raftkv/raft"
)

// A scan, a download and a hash each read an old state. At first that costs nothing, because the old
// state shares its memory with the present one. But it keeps every value that is overwritten later.
// So the updater measures the old states, and gives some up if they are over their budget: first the
// scans, which begin again, and then the newest copies. The last copy always stays, so a backup ends
// however fast the writes are.
//
// To measure takes time. So the updater adds up how much each entry can have added at most, and
// measures only when that sum could have used up the budget.

// changeBytes is what the change of one key can copy beside its value: a block, and nodes of the tree.
const changeBytes = 8 << 10

// oldStates is guarded by KVService.mu. The states of the scans are in KVService.scans.
type oldStates struct {
	copies     []*stateCopy // oldest first
	forgetting bool         // a timer will call forgetScans
	due        atomic.Bool  // it is time to measure; this field needs no lock

	measured   uint64 // what the old states held at the last measurement
	measuredAt uint64 // changed at that time
	changed    uint64 // the sum; it only grows
	stateBytes uint64 // of the present state, after the last entry
}

// stateCopy stands for a clone of the whole state.
type stateCopy struct {
	purpose string
	view    *store.View
	rest    uint64 // bytes beside the keys, mostly sessions. They are not measured
	takenAt uint64 // oldStates.changed
	giveUp  func() // makes the holder drop its clone; nil if it cannot. The lock is held
}

// holdCopy counts a clone of the present state, until releaseCopy. The lock is held.
func (s *KVService) holdCopy(purpose string, giveUp func()) *stateCopy {
	state := s.replica.Store()
	c := &stateCopy{purpose: purpose, view: state.View(), takenAt: s.old.changed, giveUp: giveUp}
	c.rest = state.Bytes() - min(state.Bytes(), c.view.Bytes())
	s.old.copies = append(s.old.copies, c)
	return c
}

// releaseCopy can be called twice. The lock is held.
func (s *KVService) releaseCopy(c *stateCopy) {
	s.old.copies = slices.DeleteFunc(s.old.copies, func(other *stateCopy) bool { return other == c })
	c.view = nil
}

// countChanges adds what an entry can have added to the old states. The lock is held.
func (s *KVService) countChanges(entry raft.CommitEntry) {
	if s.config.MemoryBytes == 0 {
		return
	}
	o, state := &s.old, s.replica.Store()
	before := o.stateBytes
	o.stateBytes = state.Bytes()
	if len(s.scans)+len(o.copies) == 0 {
		o.measured, o.measuredAt = 0, o.changed
		return
	}
	// The old values are as large as the new ones, and what the state has lost.
	o.changed += uint64(len(entry.Command)) + before - min(before, o.stateBytes)
	for _, key := range state.Changed() {
		o.changed += changeBytes + uint64(len(state.Get(key).Value))
	}
	limit := oldStatesLimit(s.config.MemoryBytes)
	if o.changed-o.measuredAt > max(limit-min(limit, o.measured), limit/8) {
		s.old.due.Store(true)
	}
}

// limitOldStates keeps the budget after an entry. The lock must not be held.
func (s *KVService) limitOldStates() {
	if s.old.due.Load() {
		s.old.due.Store(false)
		s.makeRoomForState(0)
	}
}

// makeRoomForState gives up old states until they fit into their budget together with another state
// of so many bytes. The lock must not be held.
func (s *KVService) makeRoomForState(bytes uint64) {
	if s.config.MemoryBytes == 0 {
		return
	}
	limit := oldStatesLimit(s.config.MemoryBytes)
	limit -= min(limit, bytes)
	known := map[[2]*store.View]uint64{}
	var present *store.View
	s.locked(func() { present = s.replica.Store().View() })
	for again := true; again; {
		var views []*store.View
		var held uint64
		s.locked(func() { views, held = s.oldViews() })
		// What two old states share, all states between them have too. So each counts what the next lacks.
		for i, view := range views {
			pair := [2]*store.View{view, present}
			if i+1 < len(views) {
				pair[1] = views[i+1]
			}
			if _, ok := known[pair]; !ok {
				known[pair] = view.BytesNotIn(pair[1])
			}
			held += known[pair]
		}
		s.locked(func() {
			s.old.measured, s.old.measuredAt = held, s.old.changed
			again = held > limit && s.giveUpOldState(held)
		})
	}
}

// oldViews returns the keys of all old states, oldest first, and how many bytes the states can hold
// beside them. The lock is held.
func (s *KVService) oldViews() (views []*store.View, rest uint64) {
	for _, k := range s.scans {
		views = append(views, k.view)
	}
	for _, c := range s.old.copies {
		views = append(views, c.view)
		rest += min(c.rest, s.old.changed-c.takenAt)
	}
	slices.SortFunc(views, func(a, b *store.View) int { return cmp.Compare(a.AppliedIndex(), b.AppliedIndex()) })
	return views, rest
}

// giveUpOldState reports whether there was a state to give up. The lock is held.
func (s *KVService) giveUpOldState(held uint64) bool {
	if len(s.scans) > 0 {
		s.forgetScan(s.idlestScan())
		return true
	}
	for i := len(s.old.copies) - 1; i > 0; i-- {
		if c := s.old.copies[i]; c.giveUp != nil {
			s.config.Logger.Warn("a "+c.purpose+" was cancelled, because the point-in-time views of backups and hashes take too much memory; retry when the others have finished",
				"event", "old_state_dropped", "bytes", held, "limit", oldStatesLimit(s.config.MemoryBytes))
			c.giveUp()
			s.releaseCopy(c)
			return true
		}
	}
	return false
}

package sim

import (
	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// committed queues entries for the state machine.
func (s *simulation) committed(n *node, entries []raft.CommitEntry) {
	if len(entries) == 0 {
		return
	}
	n.commits = append(n.commits, entries...)
	if s.plan.applyDelay == 0 || s.healed {
		s.apply(n)
		return
	}
	if n.applying {
		return
	}
	n.applying = true
	life := n.incarnation
	s.after(n.clock.around(s.plan.applyDelay), func() {
		if n.up && n.incarnation == life {
			n.applying = false
			s.apply(n)
		}
	})
}

// apply applies the queued entries.
func (s *simulation) apply(n *node) {
	entries := n.commits
	n.commits = nil
	if len(entries) == 0 {
		return
	}
	for _, e := range entries {
		if n.realDisk == nil && s.check(s.checker.Applied(n.id, e)) {
			return
		}
		if s.plan.clients > 0 {
			s.applyEntry(n, e)
		}
	}
	n.waiting.AddApplied(entries[len(entries)-1].Index)
	s.wake(n)
}

// applyEntry gives one entry to the replica.
func (s *simulation) applyEntry(n *node, e raft.CommitEntry) {
	if e.Kind == raft.EntrySnapshot {
		n.service.installed = e.Index
		s.restore(n, e)
		return
	}
	before := n.store().Now()
	if err := n.service.replica.Apply(s.monotonic(n), e); err != nil {
		s.fail("apply", "server %d, index %d: %v", n.id, e.Index, err)
		return
	}
	if now := n.store().Now(); now < before {
		s.fail("log time", "server %d goes back from %d to %d at index %d", n.id, before, now, e.Index)
	}
}

// applied is what the first server made of an entry. All other servers must agree.
type applied struct {
	result      store.Applied
	hash        [32]byte // of the state after it; only at every hashEvery-th index
	keys        int      // in the state after it
	tick        int64    // when the first server applied it
	afterExpiry []bool   // which operations were repeated after their session had ended; nil if none
}

// operations returns the result of each operation of a batch. Any other entry is one operation.
func operations(a *store.Applied) []store.Applied {
	if a.Operations != nil {
		return a.Operations
	}
	return []store.Applied{*a}
}

// hashEvery is large because a hash reads the whole state.
const hashEvery = 64

// checkApplied demands that equal logs make equal states.
func (s *simulation) checkApplied(n *node, e raft.CommitEntry, result *store.Applied) {
	var hash [32]byte
	if e.Index%hashEvery == 0 {
		hash = n.store().Hash()
	}
	if e.Index == raft.Index(len(s.applied)) {
		s.firstApplied(n, e, result, hash)
		return
	}
	if first := &s.applied[e.Index]; !first.result.Equal(*result) || first.hash != hash {
		s.fail("state", "server %d at index %d has %+v and hash %x, another server had %+v and %x",
			n.id, e.Index, *result, hash[:4], first.result, first.hash[:4])
	} else if keys := n.store().Keys(); keys != first.keys {
		s.fail("state", "server %d has %d keys at index %d, another server had %d", n.id, keys, e.Index, first.keys)
	}
}

// firstApplied notes what the first server has made of an entry.
func (s *simulation) firstApplied(n *node, e raft.CommitEntry, result *store.Applied, hash [32]byte) {
	first := applied{result: *result, hash: hash, keys: n.store().Keys(), tick: s.tick()}
	s.appliedAt[result.Identity] = e.Index
	var c store.Command
	var err error
	if e.Kind == raft.EntryCommand {
		if c, err = store.Decode(e.Command); err != nil {
			s.fail("apply", "index %d: %v", e.Index, err)
			return
		}
		s.checkFormat(e, &c)
		s.checkSessions(e.Index, &c, &first)
		s.checkData(n, e.Index, &c, result)
		if s.profile.Limits {
			s.checkStored(n, e, &c, result)
		}
	}
	s.applied = append(s.applied, first)
	for i := range result.Operations {
		s.appliedAt[result.Operations[i].Identity] = e.Index
		s.tookEffect(n, e, &c.Operations[i], &result.Operations[i], operationID{result.Identity, i})
	}
	if result.Operations == nil {
		s.tookEffect(n, e, &c, result, operationID{result.Identity, 0})
	}
}

// tookEffect counts what became of an operation, once for all servers. carried says where in
// the log it stands.
func (s *simulation) tookEffect(n *node, e raft.CommitEntry, c *store.Command, a *store.Applied, carried operationID) {
	at := carried
	if c.RequestID != 0 {
		at = operationID{identity: a.Identity}
	}
	s.tracer.tookEffect(n, e.Index, a, at)
	switch a.Result.Status {
	case api.StatusStaleRequest:
		s.count(LateCopyRefused)
	case api.StatusWindowExceeded:
		s.count(WindowExceeded)
	case api.StatusDuplicateRequest:
		s.count(ResultDropped)
	case api.StatusConditionFailed:
		s.count(ConditionFailed)
	}
	switch a.Event {
	case store.EventCommitted:
		s.executedIn[at.identity] = firstExecution{e.Term, carried.identity}
	case store.EventDuplicate:
		s.count(DuplicateAnswered)
		first, known := s.executedIn[at.identity]
		if known && first.term != e.Term {
			s.count(DuplicateAfterLeaderChange)
		}
		s.countDuplicate(c, first, carried.identity)
	}
}

// firstExecution says how a write came into the log when it was first carried out.
type firstExecution struct {
	term  raft.Term
	entry store.Identity // the identity of the entry: the write's own, or that of a batch
}

// countDuplicate counts repeated writes that were answered with their first result.
func (s *simulation) countDuplicate(c *store.Command, first firstExecution, entry store.Identity) {
	batched := func(id store.Identity) bool { return id.RequestID == 0 }
	switch {
	case store.IsKey(entry.ClientID) && entry == first.entry:
		s.count(KeyReplayed)
		if c.RequestID == 0 {
			s.count(KeyedBatchReplayed)
		}
	case batched(first.entry) || batched(entry):
		s.count(BatchSplit)
	}
	if c.IfVersion != nil || c.ExpectAbsent {
		s.count(ConditionRepeated)
	}
}

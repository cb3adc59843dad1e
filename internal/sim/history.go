package sim

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/rafttest/lincheck"
)

// searchBudget is how many steps the linearizability check can take for each key. A history
// that needs more fails the run.
const searchBudget = 2_000_000

// checkHistory checks the whole run when it is over: the states, the log, and what the clients
// were told.
func (s *simulation) checkHistory() {
	if !s.profile.Clients {
		return
	}
	s.checkStates()
	executed := s.checkLog()
	history := s.checkCalls(executed)
	s.checkLedgers(executed)
	if err := lincheck.Check(history, searchBudget); err != nil {
		kind := "linearizability"
		if errors.Is(err, lincheck.ErrUndecided) {
			kind = "undecided"
		}
		s.fail(kind, "%v", err)
	}
	s.checkOrder(executed)
	s.checkAbandoned(executed)
	s.checkApplications()
}

// checkStates demands that all servers have applied the same entries and have equal states.
func (s *simulation) checkStates() {
	nodes := s.finalMembers()
	first := nodes[0].store()
	for _, n := range nodes {
		m := n.store()
		if m.AppliedIndex() != first.AppliedIndex() || m.Hash() != first.Hash() {
			s.fail("state", "at the end server %d has hash %x at index %d, server %d has %x at %d",
				nodes[0].id, first.Hash(), first.AppliedIndex(), n.id, m.Hash(), m.AppliedIndex())
		}
		if writes, reads := n.service.replica.Waiting(); writes+reads > 0 {
			s.fail("leak", "%d writes and %d reads still wait at server %d", writes, reads, n.id)
		}
	}
}

// operationID finds a write in the log: by its own identity, or by that of the command around
// it and its position there.
type operationID struct {
	identity store.Identity
	position int
}

// execution is one time that a write was carried out.
type execution struct {
	index       raft.Index
	result      store.Result
	tick        int64
	afterExpiry bool // the session had ended, so the store took it for another write
}

// checkLog demands that no write was carried out twice while its session protected it. It
// returns all executions.
func (s *simulation) checkLog() map[operationID][]execution {
	executed := map[operationID][]execution{}
	for i := range s.applied {
		entry := &s.applied[i]
		for position, a := range operations(&entry.result) {
			at := operationID{identity: a.Identity}
			if a.Identity.RequestID == 0 {
				at = operationID{entry.result.Identity, position}
			}
			if a.Event != store.EventCommitted || at.identity == (store.Identity{}) {
				continue
			}
			anew := entry.afterExpiry != nil && entry.afterExpiry[position]
			if before := executed[at]; len(before) > 0 && !anew {
				s.fail("exactly once", "request %d of client %s was carried out at index %d and at index %d",
					a.Identity.RequestID, a.Identity.ClientID, before[0].index, i)
			}
			executed[at] = append(executed[at], execution{raft.Index(i), a.Result, entry.tick, anew})
		}
	}
	return executed
}

// executions returns where a call was carried out, in the order of the log.
func (c *clientCall) executions(executed map[operationID][]execution) (all []execution) {
	for _, at := range c.operationIDs {
		all = append(all, executed[at]...)
	}
	slices.SortFunc(all, func(a, b execution) int { return cmp.Compare(a.index, b.index) })
	return all
}

// checkCalls compares what each caller was told with the log. An applied write must be there
// once, a write that was not applied must be missing.
//
// It returns the history for the linearizability check. That history knows more than the
// callers: whether an unknown write was carried out, by when, and with what result. This hides
// no error, and the check would take too long without it. A write that was carried out again
// after its session had ended is an operation of its own.
func (s *simulation) checkCalls(executed map[operationID][]execution) []lincheck.Operation {
	var history []lincheck.Operation
	for _, call := range s.history {
		op := call.op
		if call.consistency == stale || call.watch != nil {
			continue // it was checked when the server answered
		}
		if op.Kind == lincheck.Get {
			history = append(history, op)
			continue
		}
		all := call.executions(executed)
		own := call.answeredBy(all)
		for i, e := range all {
			if !e.afterExpiry && (i > 0 || op.Outcome == lincheck.NotApplied) {
				s.fail("exactly once", "a write was carried out once too often, at index %d: %s", e.index, op)
			}
			if i != own && call.then == nil {
				history = append(history, e.operation(op))
			}
		}
		switch {
		case op.Outcome == lincheck.Applied && own < 0:
			s.fail("exactly once", "an applied write is missing in the log: %s", op)
		case call.then != nil:
			if own >= 0 && call.result.Status == api.StatusOK && modelResult(call.result) != modelResult(all[own].result) {
				s.fail("model", "%s was answered with %+v, but index %d has %+v", call.describe(), call.result, all[own].index, all[own].result)
			}
			continue
		case op.Outcome == lincheck.Unknown && own >= 0:
			op = all[own].operation(op)
		case op.Outcome == lincheck.Unknown:
			op.Outcome = lincheck.NotApplied
		case op.Outcome == lincheck.NotApplied && call.conditionFailed:
			op.Outcome, op.Answered, op.Refused = lincheck.Applied, true, true // it saw the version
		}
		history = append(history, op)
	}
	return history
}

// checkAbandoned demands the order that kvclient.UnknownError promises: once a write has succeeded
// that began after its client had abandoned another write, the abandoned write cannot take effect.
//
// Few runs delay a copy long enough to show a violation in the log. So the later write must also have
// acknowledged the abandoned one, which makes the store refuse every copy (see sessionModel).
func (s *simulation) checkAbandoned(executed map[operationID][]execution) {
	for _, abandoned := range s.history {
		if abandoned.op.Outcome != lincheck.Unknown || abandoned.session == nil {
			continue
		}
		id, number, late := abandoned.command.ClientID, abandoned.command.RequestID, abandoned.executions(executed)
		for _, later := range s.history {
			isWrite := later.session != nil
			if !isWrite || later.client != abandoned.client || later.op.Call < abandoned.op.Return || later.op.Outcome != lincheck.Applied {
				continue
			}
			sameID := later.command.ClientID == id
			if sameID && later.command.AckedThrough < number {
				s.fail("late write", "client %d gave up request %d, which can still be applied after its later request %d: that acknowledges only %d",
					later.client.index, number, later.command.RequestID, later.command.AckedThrough)
			}
			// An issued id protects its writes even after the client has replaced it. A chosen id
			// protects them only until its session ends.
			if len(late) == 0 || late[0].afterExpiry || !sameID && !store.IsIssued(id) {
				continue
			}
			if first := later.executions(executed); len(first) > 0 && first[0].index < late[0].index {
				s.fail("late write", "client %d gave up request %d, which was applied at index %d, after its later write at index %d",
					later.client.index, number, late[0].index, first[0].index)
			}
		}
	}
}

// answeredBy returns which execution the caller's answer is about, or -1. That is the latest
// one before the answer.
func (c *clientCall) answeredBy(all []execution) int {
	switch {
	case c.op.Outcome == lincheck.NotApplied || len(all) == 0:
		return -1
	case c.op.Outcome == lincheck.Unknown:
		return 0
	}
	latest := -1
	for i, e := range all {
		if e.index <= c.answeredAt {
			latest = i
		}
	}
	return latest
}

// operation returns op with the result of this execution.
func (e execution) operation(op lincheck.Operation) lincheck.Operation {
	op.Outcome, op.Return = lincheck.Applied, max(op.Call+1, e.tick)
	setResult(&op, e.result)
	return op
}

// checkLedgers reads the ledgers, the keys to which clients only append. Each append has its
// own text. It must stand there once if it was applied, at most once if the outcome is unknown,
// and never if it was not applied.
func (s *simulation) checkLedgers(executed map[operationID][]execution) {
	stands := map[string]map[string]int{} // how often each text stands in each ledger
	for i := range s.plan.ledgers {
		texts := map[string]int{}
		for text := range strings.SplitAfterSeq(s.finalValue(ledger(i)), ";") {
			texts[text]++
		}
		stands[ledger(i)] = texts
	}
	for _, call := range s.history {
		op := &call.op
		texts, isLedger := stands[op.Key]
		if !isLedger || op.Kind != lincheck.Append {
			continue
		}
		n := texts[op.Value]
		all := call.executions(executed)
		own := call.answeredBy(all)
		for i, e := range all {
			if i != own && (own >= 0 || e.afterExpiry) {
				n-- // it belongs to another operation
			}
		}
		switch {
		case n > 1:
			s.fail("exactly once", "an append stands in its ledger %d times: %s", n, op)
		case n == 1 && op.Outcome == lincheck.NotApplied:
			s.fail("exactly once", "an append that was not applied stands in its ledger: %s", op)
		case n == 0 && op.Outcome == lincheck.Applied:
			s.fail("exactly once", "an applied append is missing in its ledger: %s", op)
		}
	}
}

// finalValue reads a key from one server's state. All states are equal.
func (s *simulation) finalValue(key string) string {
	m := s.finalMembers()[0].store().Clone()
	get := store.Command{Kind: store.KindGet, Key: key}
	a, err := m.Apply(raft.CommitEntry{Index: m.AppliedIndex() + 1, Command: get.Encode()})
	if err != nil {
		s.fail("state", "the final state cannot be read: %v", err)
	}
	return a.Result.Value
}

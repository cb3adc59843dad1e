package sim

import (
	"slices"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// checkSpares checks each result that a server has filled in from its spare copies, because the session
// table had dropped it. It must be the result of this request's latest execution.
//
// checkSpares returns the answer without those results, as a server that has lost its spares would send it.
// The simulated clients thus always meet the harder case, and a seed's run does not depend on the spares.
func (s *simulation) checkSpares(n *node, r *request, answer replica.Answer) store.Applied {
	got := answer.Applied
	var fromTable store.Applied
	switch {
	case int(answer.At.Index) >= len(s.applied):
		return got // the run has already failed
	case r.submitted:
		fromTable = s.resultAt(answer.At.Index, got.Identity)
	default:
		fromTable, _ = n.store().Repeat(&r.command)
	}
	got.Operations = slices.Clone(got.Operations)
	for i, dropped := range operations(&fromTable) {
		result := &got.Result
		if got.Operations != nil {
			result = &got.Operations[i].Result
		}
		if dropped.Result.Status != api.StatusDuplicateRequest || *result == dropped.Result {
			continue
		}
		write := operationID{identity: dropped.Identity}
		if store.IsKey(got.Identity.ClientID) {
			write = operationID{got.Identity, i}
		}
		want := s.latestExecution(n, answer.At.Index, write)
		if want.Duplicate = true; *result != want || s.plan.settings.ReportDuplicates {
			s.fail("answer", "server %d answers a retry of %s with the spare result %+v; its execution had %+v",
				n.id, describe(r.command), *result, want)
		}
		s.count(SpareAnswered)
		*result = dropped.Result
	}
	return got
}

// resultAt returns the result that the entry at index has for a request, or the zero value if it has none.
func (s *simulation) resultAt(index raft.Index, id store.Identity) store.Applied {
	entry := s.applied[index].result
	if entry.Identity == id {
		return entry
	}
	for _, o := range entry.Operations {
		if o.Identity == id {
			return o
		}
	}
	return store.Applied{}
}

// latestExecution searches the log backwards from index, and returns the result of a write's execution. It
// stops at n's last installed snapshot, because n cannot know whether an older spare is still the right one.
func (s *simulation) latestExecution(n *node, index raft.Index, write operationID) store.Result {
	for ; index > n.service.installed; index-- {
		if a := s.resultAt(index, write.identity); a.Event == store.EventCommitted {
			return operations(&a)[write.position].Result
		}
	}
	return store.Result{}
}

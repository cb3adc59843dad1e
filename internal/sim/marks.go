package sim

import (
	"slices"

	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// recordedWrite is a write that was executed, or whose refusal was recorded. It includes the index, because
// a write with a chosen id is executed again after its session has expired.
type recordedWrite struct {
	index    raft.Index
	identity store.Identity
}

// checkMarks demands that at most one answer, of all servers, has the result of an execution without the
// mark of a duplicate, and that a refusal which is not recorded has no mark.
func (s *simulation) checkMarks(n *node, c *store.Command, answer *replica.Answer) {
	refusedAsAWhole := c.Kind == store.KindBatch && answer.Applied.Operations == nil
	for _, a := range append([]store.Applied{answer.Applied}, answer.Applied.Operations...) {
		id := a.Identity
		recorded := !refusedAsAWhole && !slices.Contains(sessionRefusals, a.Result.Status)
		switch e := (recordedWrite{answer.At.Index, id}); {
		case id.RequestID == 0:
		case a.Result.Duplicate && !recorded:
			s.fail("answer", "server %d refuses a request with %s and sets Duplicate, but the store never records such a refusal, so it cannot be a repeated result", n.id, a.Result.Status)
		case a.Result.Duplicate || !recorded:
		case s.toldFirst[e]:
			s.fail("answer", "server %d tells a second copy of request %d of client %q that it was the first", n.id, id.RequestID, id.ClientID)
		default:
			s.toldFirst[e] = true
		}
	}
}

package sim

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/rafttest/lincheck"
)

// Each case changes one thing in a good run, and the final checks must notice. If a run has
// nothing to change, spoil returns false, and the next seed is tried.
func TestFinalChecks(t *testing.T) {
	for _, test := range []struct {
		name  string
		spoil func(*simulation) bool
		kind  string // of the failure, or ""
	}{
		{"nothing", func(*simulation) bool { return true }, ""},
		{"a read saw what nobody wrote", func(s *simulation) bool {
			return s.spoilCall(lincheck.Get, lincheck.Applied, func(c *clientCall) { c.op.Before = "ghost" })
		}, "linearizability"},
		{"a read saw an older state than an earlier call", func(s *simulation) bool {
			return s.spoilCall(lincheck.Get, lincheck.Applied, func(c *clientCall) { c.toldBefore = c.answeredAt + 1 })
		}, "order"},
		{"a write stands before an earlier call", func(s *simulation) bool {
			return s.spoilCall(lincheck.Put, lincheck.Applied, func(c *clientCall) { c.toldBefore = c.answeredAt })
		}, "order"},
		{"an applied write is called not applied", func(s *simulation) bool {
			return s.spoilCall(lincheck.Put, lincheck.Applied, func(c *clientCall) { c.op.Outcome = lincheck.NotApplied })
		}, "exactly once"},
		{"a write that never happened is called applied", func(s *simulation) bool {
			return s.spoilCall(lincheck.Append, lincheck.NotApplied, func(c *clientCall) { c.op.Outcome = lincheck.Applied })
		}, "exactly once"},
		{"a request was carried out at two places", func(s *simulation) bool {
			return s.spoilCall(lincheck.Put, lincheck.Applied, func(c *clientCall) {
				all := c.executions(s.checkLog())
				s.applied = append(s.applied, s.applied[all[len(all)-1].index])
			})
		}, "exactly once"},
		{"an append stands in a ledger twice", func(s *simulation) bool {
			return s.spoilCall(lincheck.Append, lincheck.Applied, func(c *clientCall) {
				for _, n := range s.nodes {
					applyNow(t, n, store.Command{Kind: store.KindAppend, Key: ledger(0), Value: c.op.Value + c.op.Value})
				}
				c.op.Key = ledger(0)
			})
		}, "exactly once"},
		{"one server has applied something else", func(s *simulation) bool {
			applyNow(t, s.nodes[0], store.Command{Kind: store.KindPut, Key: "k0", Value: "one"})
			for _, n := range s.nodes[1:] {
				applyNow(t, n, store.Command{Kind: store.KindPut, Key: "k0", Value: "another"})
			}
			return len(s.nodes) > 1
		}, "state"},
		{"a waiter is left over", func(s *simulation) bool {
			s.nodes[0].service.replica.ReadAt(nil, math.MaxUint64)
			return true
		}, "leak"},
	} {
		t.Run(test.name, func(t *testing.T) {
			for seed := uint64(1); ; seed++ {
				s := newSimulation(Config{Profile: Full}, seed)
				s.run()
				require.Nil(t, s.failure)
				if !test.spoil(s) {
					continue
				}
				s.checkHistory()
				if test.kind == "" {
					require.Nil(t, s.failure)
				} else {
					require.NotNil(t, s.failure)
					require.Equal(t, test.kind, s.failure.Kind, s.failure.Text)
				}
				return
			}
		})
	}
}

// spoilCall changes the first call of this kind that had this outcome.
func (s *simulation) spoilCall(kind lincheck.Kind, outcome lincheck.Outcome, spoil func(*clientCall)) bool {
	for _, call := range s.history {
		if call.op.Kind == kind && call.op.Outcome == outcome && call.consistency != stale {
			spoil(call)
			return true
		}
	}
	return false
}

func applyNow(t *testing.T, n *node, c store.Command) {
	m := n.store()
	_, err := m.Apply(raft.CommitEntry{Index: m.AppliedIndex() + 1, Command: c.Encode()})
	require.NoError(t, err)
}

// Request 2 was given up before request 3 began.
func TestAbandonedWriteMustNotComeAfterALaterOne(t *testing.T) {
	for name, test := range map[string]struct {
		laterID      api.ClientID
		ackedThrough uint64
		abandonedAt  raft.Index // the later write is at index 10
		fails        bool
	}{
		"applied before":              {issuedA, 2, 9, false},
		"applied after":               {issuedA, 2, 11, true},
		"applied after a new session": {issuedB, 0, 11, true},
		"not acknowledged":            {issuedA, 1, 9, true},
	} {
		s := newSimulation(Config{Profile: Full}, 1)
		c := s.newClient(1, issuedSession)
		executed := map[operationID][]execution{}
		write := func(command store.Command, op lincheck.Operation, at raft.Index) {
			id := operationID{identity: command.Identity()}
			executed[id] = []execution{{index: at}}
			s.history = append(s.history, &clientCall{client: c, session: &clientSession{}, command: command, op: op, operationIDs: []operationID{id}})
		}
		later := appends(test.laterID, 3)
		later.AckedThrough = test.ackedThrough
		write(appends(issuedA, 2), lincheck.Operation{Call: 1, Return: 2, Outcome: lincheck.Unknown}, test.abandonedAt)
		write(later, lincheck.Operation{Call: 3, Return: 4, Outcome: lincheck.Applied}, 10)
		s.checkAbandoned(executed)
		require.Equal(t, test.fails, s.failure != nil, "%s: %v", name, s.failure)
	}
}

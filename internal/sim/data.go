package sim

import (
	"slices"

	"raftkv/api"
	"raftkv/internal/sim/model"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/rafttest/lincheck"
)

// The linearizability checker looks at each key separately, so it cannot detect a transaction that
// is only half applied. This file therefore feeds the servers' log to package model, which is a
// reference implementation of the store, and checks that each result, each state and each read
// equals the model's. If the log also respects the real-time order of the calls, the store as a
// whole is linearizable.

// modelRequest identifies an operation that must be executed at most once in its session.
type modelRequest struct {
	client     api.ClientID
	generation int // distinguishes successive sessions with the same client ID
	number     uint64
	position   int // the operation's position in a batch that has one Idempotency-Key for all operations
}

var modelKinds = map[store.Kind]model.Kind{
	store.KindGet: model.Get, store.KindPut: model.Put, store.KindPutTTL: model.Put, store.KindAppend: model.Append,
	store.KindCAS: model.CAS, store.KindDelete: model.Delete, store.KindAdd: model.Add, store.KindRenew: model.Renew,
	store.KindCheck: model.Check, store.KindTxn: model.Txn,
}

func modelOperation(c *store.Command) model.Operation {
	o := model.Operation{
		Kind: modelKinds[c.Kind], Key: c.Key, Value: c.Value, CompareValue: c.CompareValue, ExpectAbsent: c.ExpectAbsent,
		IfVersion: c.IfVersion, TTLMillis: c.TTLMillis, Amount: c.Amount, Min: c.Min,
	}
	for i := range c.Operations {
		o.Operations = append(o.Operations, modelOperation(&c.Operations[i]))
	}
	return o
}

func modelResult(r store.Result) model.Result {
	return model.Result{
		Status: string(r.Status), KeyFound: r.KeyFound, Value: r.Value, Version: r.Version, Swapped: r.Swapped,
		Failed: int(r.Failed),
	}
}

// sessionRefusals are the statuses with which the session table refuses an operation without
// executing it. checkSessions checks those results, so the model skips them.
var sessionRefusals = []api.Status{
	api.StatusSessionExpired, api.StatusBusy, api.StatusStaleRequest, api.StatusWindowExceeded, api.StatusRequestMismatch,
}

// checkData is called once for each command, when the first of the servers has applied it. It
// applies the command to the model, and compares the server's results and keys with the model's.
func (s *simulation) checkData(n *node, at raft.Index, c *store.Command, a *store.Applied) {
	for _, key := range s.data.Begin(uint64(at), uint64(c.Stamp)) {
		s.checkEarlyExpiry(at, key)
	}
	if c.Kind == store.KindSettings && s.data.MaxValueBytes == 0 {
		s.data.MaxValueBytes = c.Settings.ValueBytes
	}
	if modelKinds[c.Kind] != "" {
		s.checkResult(at, c, s.requestOf(c, 0), a)
	}
	for i := range a.Operations {
		o := &c.Operations[i]
		request := s.requestOf(o, 0)
		if c.RequestID > 0 {
			request = s.requestOf(c, i)
		}
		s.checkResult(at, o, request, &a.Operations[i])
	}
	want := s.data.ScanAt(uint64(at), "")
	for _, item := range want {
		s.checkRead(n, item.Key, n.store().Get(item.Key))
	}
	if got := n.store().Keys(); got != len(want) {
		s.fail("model", "server %d has %d keys at index %d, the model has %d: %v", n.id, got, at, len(want), want)
	}
}

// requestOf returns the identity of an operation, or the zero value if it has no session.
func (s *simulation) requestOf(c *store.Command, position int) modelRequest {
	session := s.sessions.latest[c.ClientID]
	if c.RequestID == 0 || session == nil {
		return modelRequest{}
	}
	return modelRequest{c.ClientID, session.generation, c.RequestID, position}
}

// checkResult compares the result of one operation with the model's. A retry must get the result of
// the first execution, even if that result was a refusal.
func (s *simulation) checkResult(at raft.Index, c *store.Command, request modelRequest, a *store.Applied) {
	got := a.Result
	if slices.Contains(sessionRefusals, got.Status) {
		return
	}
	want, repeated := s.results[request]
	if repeated != got.Duplicate {
		s.fail("exactly once", "index %d: %s: executed before: %t, but answered as a duplicate: %t",
			at, describe(*c), repeated, got.Duplicate)
		return
	}
	if !repeated {
		want = s.data.Execute(modelOperation(c))
		s.noteExecuted(at, c, a.Identity, want)
	}
	if request != (modelRequest{}) {
		s.results[request] = want
	}
	s.countResult(c, want, repeated)
	applied := want.Status == string(api.StatusOK)
	resultKept := !repeated || got.Status != api.StatusDuplicateRequest
	if applied != (got.Outcome == api.OutcomeApplied) || resultKept && modelResult(got) != want {
		s.fail("model", "index %d: %s: the result is %+v, the model has %+v", at, describe(*c), got, want)
	}
}

func (s *simulation) countResult(c *store.Command, r model.Result, repeated bool) {
	switch {
	case c.Kind != store.KindTxn:
	case repeated && r.Failed > 0:
		s.count(TxnRefusalRepeated)
	case repeated:
		s.count(TxnRepeated)
	case r.Failed > 1:
		s.count(TxnRefusedLate)
	}
}

// checkRead checks that a read returns what the key held at the server's applied index. This must
// hold at every consistency level.
func (s *simulation) checkRead(n *node, key string, got store.Result) {
	at := n.store().AppliedIndex()
	want := s.data.At(uint64(at), key)
	if got.Status != api.StatusOK || got.KeyFound != (want.Version != 0) || got.Value != want.Value || got.Version != want.Version {
		s.fail("state", "server %d reads %+v from key %s at index %d, where the model has %+v", n.id, got, key, at, want)
	}
}

// checkOrder checks that the log respects the real-time order of the calls. Suppose that a call began
// after another call was answered at some index. If the later call is a write, it must have a higher
// index. If it is a read, it must see at least the state at that index.
func (s *simulation) checkOrder(executed map[operationID][]execution) {
	for _, call := range s.history {
		if call.op.Kind == lincheck.Get {
			if call.op.Outcome == lincheck.Applied && call.consistency != stale && call.answeredAt < call.toldBefore {
				s.fail("order", "client %d: %s: it sees index %d, but an earlier call was answered at index %d",
					call.client.index, call.describe(), call.answeredAt, call.toldBefore)
			}
			continue
		}
		if all := call.executions(executed); len(all) > 0 && all[0].index <= call.toldBefore {
			s.fail("order", "client %d: %s: it stands at index %d, but an earlier call was answered at index %d",
				call.client.index, call.describe(), all[0].index, call.toldBefore)
		}
	}
}

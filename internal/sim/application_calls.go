package sim

import (
	"fmt"

	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/rafttest/lincheck"
)

// The calls of applications travel like all others. But they are no operations on one key, so the
// model checks them (data.go), and the checker of histories does not get them.

// write sends a command, and calls then with its result. The result is empty if the call has
// ended without one.
func (p *program) write(command store.Command, then func(store.Result)) {
	call := p.newCall(lincheck.Put)
	call.command = command
	call.then = func() { then(call.result) }
	p.begin(call)
	switch p.kind {
	case anonymous:
		p.s.sendCalls(call)
	case idempotencyKeys:
		p.keys++
		call.key = store.NewKeyID(fmt.Sprintf("key %d of %d", p.keys, p.index))
		p.s.sessions.noteSent(call.key, 1, p.s.now())
		call.command.ClientID, call.command.RequestID = call.key, 1
		call.operationIDs = append(call.operationIDs, operationID{identity: call.command.Identity()})
		p.s.sendCalls(call)
	default:
		p.s.sendWrite(call)
	}
}

// wait sends a watch, and calls then with the watch for the state after the answer.
func (p *program) wait(w *watchCall, then func(next *watchCall)) {
	call := p.newCall(lincheck.Get)
	call.watch, call.consistency = w, linearizable
	call.then = func() { then(call.watch) }
	p.begin(call)
	p.s.sendCalls(call)
}

// newCall returns a call whose op says only whether it reads or writes.
func (p *program) newCall(kind lincheck.Kind) *clientCall {
	return &clientCall{client: p.client, op: lincheck.Operation{Client: p.index, Kind: kind, Call: p.s.tick()}, toldBefore: p.s.told}
}

// begin makes a call known, and lets its client give up in time.
func (p *program) begin(call *clientCall) {
	s, patience := p.s, p.s.drawPatience(call)
	if call.watch != nil {
		patience += 2 * s.plan.watchWait
	}
	call.op.Key = call.describe() // for the messages of the final checks
	s.operations, s.applicationCalls = s.operations+1, s.applicationCalls+1
	s.tracer.called(call)
	s.after(patience, func() { s.giveUp(call) })
}

// oldFormat is the first byte of the commands and snapshots that a program without transactions
// can read.
const oldFormat = 1

// checkFormat demands that the first entry in a newer format is the operator's upgrade.
func (s *simulation) checkFormat(e raft.CommitEntry, c *store.Command) {
	switch {
	case s.upgradedAt != 0 || e.Command[0] == oldFormat:
	case s.upgradeAsked && c.Kind == store.KindTick:
		s.upgradedAt = e.Index
	default:
		s.fail("format", "index %d has format %d before the upgrade: %s", e.Index, e.Command[0], describe(*c))
	}
}

// checkSnapshotFormat demands the same of the snapshot up to an index.
func (s *simulation) checkSnapshotFormat(at raft.Index, snapshot []byte) {
	if (s.upgradedAt == 0 || at < s.upgradedAt) && len(snapshot) > 0 && snapshot[0] != oldFormat {
		s.fail("format", "the snapshot up to index %d has format %d before the upgrade", at, snapshot[0])
	}
}

package sim

import (
	"fmt"

	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/rafttest/lincheck"
)

// This file sends the calls of the workloads in applications.go. They take the same path through
// the simulated network as all other calls. But they are not simple operations on one key, so they
// are left out of the history that is checked for linearizability. Instead, data.go compares them
// with a reference implementation of the store.

// write sends a command. When the call ends, write passes the result to the callback. The result is
// empty if the client gave up before it got an answer.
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

// wait sends a watch request. When the call ends, wait passes to the callback the request with
// which the client can wait for the next change.
func (p *program) wait(w *watchCall, then func(next *watchCall)) {
	call := p.newCall(lincheck.Get)
	call.watch, call.consistency = w, linearizable
	call.then = func() { then(call.watch) }
	p.begin(call)
	p.s.sendCalls(call)
}

// newCall returns a call with a placeholder operation, which says only whether the call reads or
// writes.
func (p *program) newCall(kind lincheck.Kind) *clientCall {
	return &clientCall{client: p.client, op: lincheck.Operation{Client: p.index, Kind: kind, Call: p.s.tick()}, toldBefore: p.s.told}
}

// begin counts and traces a call, and schedules the timeout after which its client gives up.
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

// oldFormat is the first byte of the commands and snapshots that a version of raftkv without
// transactions can read.
const oldFormat = 1

// checkFormat checks that a new store begins in the newest format. If an older release has begun it,
// the first entry in a newer format must be the one with which the simulated operator upgrades it.
func (s *simulation) checkFormat(e raft.CommitEntry, c *store.Command) {
	switch {
	case s.upgradedAt != 0:
	case !s.plan.olderFounder:
		s.upgradedAt = e.Index
		if e.Command[0] != store.NewestFormat {
			s.fail("format", "index %d begins a new store in format %d: %s", e.Index, e.Command[0], describe(*c))
		}
	case e.Command[0] == oldFormat:
	case s.upgradeAsked && c.Kind == store.KindTick:
		s.upgradedAt = e.Index
	default:
		s.fail("format", "index %d has format %d before the upgrade: %s", e.Index, e.Command[0], describe(*c))
	}
}

// checkSnapshotFormat checks that a snapshot has the old format if it ends before the upgrade's
// entry.
func (s *simulation) checkSnapshotFormat(at raft.Index, snapshot []byte) {
	if (s.upgradedAt == 0 || at < s.upgradedAt) && len(snapshot) > 0 && snapshot[0] != oldFormat {
		s.fail("format", "the snapshot up to index %d has format %d before the upgrade", at, snapshot[0])
	}
}

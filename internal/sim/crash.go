package sim

import (
	"fmt"

	"raftkv/raft"
)

// trigger is a moment at which a crash is dangerous, because the server has just promised
// something. Servers crash more often at these moments than at others.
type trigger int

const (
	onWinning trigger = iota
	onVoting
	onAppending
	onCommitting
	onSaving

	onSnapshot // a snapshot was stored, or a part of one has arrived
	onTransfer // TimeoutNow was sent or has arrived
	onChange   // the configuration has changed or was committed
	triggers
)

// firstFeatureTrigger is the first trigger that needs Profile.Extensions.
const firstFeatureTrigger = onSnapshot

var triggerNames = [triggers]string{
	onWinning: "after winning", onVoting: "after voting", onAppending: "after appending as leader",
	onCommitting: "after committing", onSaving: "while saving",
	onSnapshot: "with a snapshot", onTransfer: "with a transfer", onChange: "with another configuration",
}

// crashPoint is a place in the loop where a server can crash.
type crashPoint uint8

const (
	noCrash          crashPoint = iota
	crashAtOnce                 // before any effect of the step
	crashAfterSend              // after the messages that need not wait for the disk
	crashDuringSave             // within the disk write
	crashAfterSave              // before the messages that wait for the disk
	crashBeforeApply            // after all messages, before the state machine gets entries
	crashAtEnd                  // after all effects
	crashPoints
)

var crashPointNames = [crashPoints]string{
	crashAtOnce:      "before it has done anything about it",
	crashAfterSend:   "after sending what need not wait for its disk",
	crashDuringSave:  "within the write",
	crashAfterSave:   "after the write",
	crashBeforeApply: "before its state machine gets the entries",
	crashAtEnd:       "after all is done",
}

// planCrash looks whether a step is one of the triggers. Then it draws whether the server will
// crash, and at which crashPoint.
func (s *simulation) planCrash(n *node, before *raft.Status) {
	if s.healed || s.now() < s.nextTrigger || n.crashAt != noCrash {
		return
	}
	now, save := &n.status, &s.record.Effects.Save
	occasion := [triggers]bool{
		onWinning:    now.State == raft.Leader && before.State != raft.Leader,
		onVoting:     now.VotedFor != raft.None && (now.VotedFor != before.VotedFor || now.Term != before.Term),
		onAppending:  now.LastIndex > before.LastIndex && now.State == raft.Leader,
		onCommitting: now.CommitIndex > before.CommitIndex,
		onSaving:     save.Needed(),
		onSnapshot:   now.SnapshotIndex > before.SnapshotIndex || len(s.record.Effects.Receive) > 0,
		onTransfer:   now.TransferTo != before.TransferTo,
		onChange: now.ConfigurationIndex != before.ConfigurationIndex ||
			before.CommitIndex < now.ConfigurationIndex && now.CommitIndex >= now.ConfigurationIndex,
	}
	for t, is := range occasion {
		if !is || !n.random.chance(s.plan.triggers[t]) {
			continue
		}
		n.plannedCrashes++
		random := newRNG(s.seed, fmt.Sprint("crash ", n.index, " ", n.plannedCrashes))
		point := crashPoint(random.between(int(crashAtOnce), int(crashAtEnd)))
		switch {
		case trigger(t) == onSaving:
			point = crashDuringSave
		case trigger(t) == onAppending && random.oneIn(2):
			point = pick(random, crashDuringSave, crashAfterSend) // so that others have an entry that this server loses
		}
		s.nextTrigger = s.now() + random.around(s.plan.triggerGap)
		if s.decide(crashTrigger, int(n.id), 1+t, true) {
			s.explain("server %d crashes %s, %s", n.id, triggerNames[t], crashPointNames[point])
			n.crashAt, n.crashRandom = point, random
			s.count(CrashOnWinning + Event(t))
		}
		return
	}
}

// crashesAt crashes the server if that is planned for this point.
func (s *simulation) crashesAt(n *node, at crashPoint) bool {
	planned := n.crashAt == at
	if planned || at == crashAtEnd {
		n.crashAt = noCrash // also if this round did not pass the planned point
	}
	if planned {
		s.stopAndReturn(n, n.crashRandom)
	}
	return planned
}

// Package part6 runs the algorithm and the key/value service of part 6 in package rafttest.
package part6

import (
	"errors"
	"fmt"

	"raftkv/internal/parttest"
	raft "raftkv/part6-snapshots"
	"raftkv/rafttest"
)

// snapshotEvery is the number of entries between two snapshots. It is small, so that even short
// tests take snapshots.
const snapshotEvery = 5

// Node is one server, and the disk that survives its crashes.
type Node struct {
	cm      *raft.ConsensusModule
	disk    *raft.MapStorage
	saved   *parttest.Unchanged
	machine machine
	watch   *func(raft.Effects)
}

// machine is the part of a Node's state machine that makes and restores snapshots.
type machine interface {
	// due returns the snapshot with which the log should be compacted next. The result's Index is 0
	// if no snapshot is due.
	due(now raft.Status) raft.Compact

	// restore replaces the state with a snapshot.
	restore(snapshot raft.CommitEntry)
}

// counter is the state machine of a Node that has no key/value service. Its state is the number of
// applied entries.
type counter struct{}

func (counter) state(index raft.Index) []byte { return fmt.Appendf(nil, "%d entries", index) }

func (c counter) due(now raft.Status) raft.Compact {
	if now.LastApplied < now.SnapshotIndex+snapshotEvery {
		return raft.Compact{}
	}
	return raft.Compact{Index: now.LastApplied, Data: c.state(now.LastApplied)}
}

func (c counter) restore(e raft.CommitEntry) {
	if want := c.state(e.Index); string(e.Command) != string(want) {
		if e.Index == 0 {
			panic(parttest.NewHarm("State machine safety: an empty snapshot must not be delivered",
				"delivers a snapshot with Index 0, which covers no entries",
				"it delivers a snapshot only if it has one, which is not the case with an empty disk"))
		}
		panic(parttest.NewHarm("State machine safety: a snapshot must be delivered with the index and the data that it was taken with",
			fmt.Sprintf("delivers a snapshot up to entry %d with the data %.100q", e.Index, e.Command),
			`its latest snapshot, unchanged; in this test, a snapshot up to entry N has the data "N entries"`))
	}
}

// NewNode starts a server: rafttest.New(t, 3, part6.NewNode). It compacts its log after
// every five entries.
func NewNode(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (Node, rafttest.Effects) {
	return start(id, peerIDs, disk, counter{})
}

func start(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage, m machine) (Node, rafttest.Effects) {
	saved, _ := disk.Load() // never fails
	cm, out := raft.NewConsensusModule(id, peerIDs, saved)
	n := Node{cm: cm, disk: disk, saved: new(parttest.Unchanged), machine: m, watch: new(func(raft.Effects))}
	return n, n.effects(out)
}

// Watch makes the node call f with the effects of each later step.
func (n Node) Watch(f func(raft.Effects)) { *n.watch = f }

func (n Node) step(event raft.Event) rafttest.Effects { return n.effects(n.cm.Step(event)) }

func (n Node) ElectionTimeout() rafttest.Effects  { return n.step(raft.ElectionTimeout{}) }
func (n Node) HeartbeatTimeout() rafttest.Effects { return n.step(raft.HeartbeatTimeout{}) }
func (n Node) Receive(body any) rafttest.Effects  { return n.step(body.(raft.Event)) }

// Submit also checks the error, for which rafttest.Effects has no field.
func (n Node) Submit(command []byte) rafttest.Effects {
	out := n.cm.Step(raft.Submit{Command: command})
	refusal, refused := errors.AsType[*raft.NotLeaderError](out.Submitted.Err)
	if now := n.cm.Status(); now.State != raft.Leader && (!refused || refusal.Leader != now.LeaderID) {
		panic(rafttest.Failure("is not the leader, so it must answer Submit with a *NotLeaderError that carries its leaderID"))
	}
	if (out.Submitted.Index == 0) == (out.Submitted.Err == nil) {
		panic(rafttest.Failure("must answer Submit with either an index or an error"))
	}
	return n.effects(out)
}

func (n Node) SnapshotDue() bool         { return n.machine.due(n.cm.Status()).Index != 0 }
func (n Node) Compact() rafttest.Effects { return n.step(n.machine.due(n.cm.Status())) }

func (n Node) Snapshot() (index, term int) {
	s := n.cm.Status()
	return int(s.SnapshotIndex), int(s.SnapshotTerm)
}

func (n Node) Status() rafttest.Status {
	s := n.cm.Status()
	return rafttest.Status{
		State:       s.State.String(),
		Term:        int(s.Term),
		VotedFor:    int(s.VotedFor),
		LeaderID:    int(s.LeaderID),
		CommitIndex: int(s.CommitIndex),
	}
}

func (n Node) Log() (log []rafttest.Entry) {
	for i := n.cm.Status().SnapshotIndex + 1; ; i++ {
		e, ok := n.cm.Entry(i)
		if !ok {
			return log
		}
		log = append(log, rafttest.At(i, e.Term, e.Command))
	}
}

// Progress returns a leader's nextIndex and matchIndex for a follower. ok is false if
// the server does not lead, or if peer is not its follower.
func (n Node) Progress(peer int) (next, match int, ok bool) {
	nextIndex, matchIndex, ok := n.cm.Progress(raft.ServerID(peer))
	return int(nextIndex), int(matchIndex), ok
}

// effects turns what the algorithm asks for into rafttest's types.
func (n Node) effects(out raft.Effects) rafttest.Effects {
	if watch := *n.watch; watch != nil {
		watch(out)
	}
	e := rafttest.Effects{
		Index:          int(out.Submitted.Index),
		Term:           int(out.Submitted.Term),
		Send:           rafttest.Map(out.Send, message),
		SendAfter:      rafttest.Map(out.SendAfter, message),
		ElectionTimer:  rafttest.TimerAction(out.Timers[raft.ElectionTimer]),
		HeartbeatTimer: rafttest.TimerAction(out.Timers[raft.HeartbeatTimer]),
	}
	for _, entry := range out.Commit {
		if entry.Kind == raft.EntrySnapshot {
			n.machine.restore(entry) // safe here, because rafttest has already applied all entries of earlier steps
		} else {
			e.Commit = append(e.Commit, rafttest.At(entry.Index, entry.Term, entry.Command))
		}
	}
	if out.Save.Needed() {
		e.Save = func() rafttest.Effects {
			if entries := out.Save.Entries; len(entries) > 0 {
				n.saved.Hand("a command", entries[len(entries)-1].Command)
			}
			n.saved.Hand("a snapshot", out.Save.Snapshot.Data)
			_ = n.disk.Save(out.Save) // never fails
			now := n.cm.Status()
			return n.step(raft.Saved{Index: now.LastIndex, Term: now.Term})
		}
	}
	return e
}

func message(m raft.Message) rafttest.Message { return rafttest.Message{To: int(m.To), Body: m} }

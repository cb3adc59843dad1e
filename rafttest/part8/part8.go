// Package part8 runs the algorithm and the key/value service of part 8 in package rafttest.
package part8

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"raftkv/internal/parttest"
	raft "raftkv/part8-membership"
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
	reads   *reads
}

// reads tracks the read requests of a Node that have no answer yet.
type reads struct {
	now     func() time.Duration
	last    raft.ReadID
	waiting map[raft.ReadID]chan raft.ReadResult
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

// NewNode starts a server: rafttest.New(t, 3, part8.NewNode). It compacts its log after
// every five entries. All servers are voters at first.
func NewNode(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (Node, rafttest.Effects) {
	return start(id, append([]raft.ServerID{id}, peerIDs...), disk, counter{})
}

// NewNodeOf is like NewNode, but only the servers named in founders are voters at first. The other
// servers wait until they are added: rafttest.New(t, 5, part8.NewNodeOf(1, 2, 3)).
func NewNodeOf(founders ...raft.ServerID) rafttest.Start[raft.ServerID, raft.MapStorage, Node] {
	return func(id raft.ServerID, _ []raft.ServerID, disk *raft.MapStorage) (Node, rafttest.Effects) {
		return start(id, founders, disk, counter{})
	}
}

func start(id raft.ServerID, founders []raft.ServerID, disk *raft.MapStorage, m machine) (Node, rafttest.Effects) {
	saved, _ := disk.Load() // never fails
	cm, out := raft.NewConsensusModule(id, founders, saved)
	n := Node{cm: cm, disk: disk, saved: new(parttest.Unchanged), machine: m, watch: new(func(raft.Effects))}
	n.reads = &reads{
		now:     func() time.Duration { return 0 }, // until UseClock sets the real function
		waiting: map[raft.ReadID]chan raft.ReadResult{},
	}
	return n, n.effects(out)
}

// Watch makes the node call f with the effects of each later step.
func (n Node) Watch(f func(raft.Effects)) { *n.watch = f }

func (n Node) step(event raft.Event) rafttest.Effects { return n.effects(n.cm.Step(event)) }

func (n Node) ElectionTimeout() rafttest.Effects  { return n.step(raft.ElectionTimeout{}) }
func (n Node) HeartbeatTimeout() rafttest.Effects { return n.step(raft.HeartbeatTimeout{}) }
func (n Node) ContactTimeout() rafttest.Effects   { return n.step(raft.ContactTimeout{}) }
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

func (n Node) UseClock(now func() time.Duration) { n.reads.now = now }

// WaitingReads returns how many reads wait for their read index.
func (n Node) WaitingReads() int { return n.cm.Status().WaitingReads }

// read begins a read, like [raft.Server.ReadIndex].
func (n Node) read() (<-chan raft.ReadResult, rafttest.Effects) {
	answer, now := make(chan raft.ReadResult, 1), n.reads.now()
	n.reads.last++
	n.reads.waiting[n.reads.last] = answer
	return answer, n.step(raft.Read{ID: n.reads.last, Now: now, LeaseEnd: now + rafttest.ElectionTimeout*9/10})
}

func (n Node) ChangeConfiguration(voters []int) (rafttest.Effects, error) {
	out := n.cm.Step(raft.ChangeConfiguration{Voters: convert[raft.ServerID](voters)})
	return n.effects(out), out.ChangeErr
}

// Configuration returns the configuration that the server uses. The test fails if that is not the
// latest configuration in the server's log (rule CONF-1 in docs/figure2.md).
func (n Node) Configuration() rafttest.Configuration {
	s := n.cm.Status()
	for i := s.LastIndex; i > s.SnapshotIndex && i >= s.ConfigurationIndex; i-- {
		if e, _ := n.cm.Entry(i); e.Kind == raft.EntryConfiguration && i > s.ConfigurationIndex {
			panic(parttest.NewHarm("Configurations: a server must use the latest configuration in its log, committed or not (CONF-1)",
				fmt.Sprintf("uses %s, with configurationIndex %d", words(s.Configuration), s.ConfigurationIndex),
				fmt.Sprintf("it uses %s, from entry %d", words(e.Configuration), i)))
		}
	}
	if e, _ := n.cm.Entry(s.ConfigurationIndex); s.ConfigurationIndex > s.SnapshotIndex && !equal(e.Configuration, s.Configuration) {
		panic(parttest.NewHarm(parttest.ConfigurationAtItsIndex,
			fmt.Sprintf("uses %s, with configurationIndex %d, but its log has no such configuration at that index", words(s.Configuration), s.ConfigurationIndex),
			"it uses the latest configuration that is still in its log, or else its snapshot's"))
	}
	return rafttest.Configuration{
		Index:     int(s.ConfigurationIndex),
		Voters:    convert[int](s.Configuration.Voters),
		OldVoters: convert[int](s.Configuration.OldVoters),
	}
}

func words(c raft.Configuration) string {
	if len(c.OldVoters) == 0 {
		return fmt.Sprint("the voters ", c.Voters)
	}
	return fmt.Sprint("the joint configuration of old voters ", c.OldVoters, " and new voters ", c.Voters)
}

func equal(a, b raft.Configuration) bool {
	return slices.Equal(a.Voters, b.Voters) && slices.Equal(a.OldVoters, b.OldVoters)
}

func convert[B, A int | raft.ServerID](ids []A) (converted []B) {
	for _, id := range ids {
		converted = append(converted, B(id))
	}
	return converted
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
		ContactTimer:   rafttest.TimerAction(out.Timers[raft.ContactTimer]),
	}
	for _, entry := range out.Commit {
		if entry.Kind == raft.EntrySnapshot {
			n.machine.restore(entry) // safe here, because rafttest has already applied all entries of earlier steps
		} else {
			e.Commit = append(e.Commit, rafttest.At(entry.Index, entry.Term, entry.Command))
		}
	}
	for _, result := range out.Reads {
		if answer, ok := n.reads.waiting[result.ID]; ok { // a test can also pass a Read to Receive
			answer <- result
			delete(n.reads.waiting, result.ID)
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

// Package etcd tests go.etcd.io/raft. It has neither goroutines nor timers, and counts ticks.
package etcd

import (
	crypto "crypto/rand"
	"io"
	"log"
	"math/rand/v2"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"raftkv/rafttest"
)

func TestConformance(t *testing.T) { rafttest.Conformance(t, newNode) }

// keep is how many entries a server applies before it takes a snapshot.
const keep = 5

type disk struct{ *raft.MemoryStorage }

// storage adds the members, because rafttest has no configuration entries.
type storage struct {
	*raft.MemoryStorage
	members *pb.ConfState
}

func (s storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	state, _, err := s.MemoryStorage.InitialState()
	return state, s.members, err
}

type node struct {
	rafttest.NoTimers
	raft    *raft.RawNode
	disk    storage
	applied uint64
	pending []*pb.Entry // in the log, and not yet on the disk
}

func newNode(id uint64, peers []uint64, d *disk) (*node, rafttest.Effects) {
	if d.MemoryStorage == nil {
		d.MemoryStorage = raft.NewMemoryStorage()
		if id == 1 { // a new cluster: etcd's random numbers begin again, so that a seed repeats the run
			crypto.Reader = rand.NewChaCha8([32]byte{})
		}
	}
	n := &node{disk: storage{d.MemoryStorage, &pb.ConfState{Voters: append([]uint64{id}, peers...)}}}
	first, err := d.FirstIndex()
	must(err)
	n.applied = first - 1
	n.raft, err = raft.NewRawNode(&raft.Config{
		ID:                        id,
		ElectionTick:              int(rafttest.ElectionTimeout / rafttest.Tick),
		HeartbeatTick:             int(rafttest.Heartbeat / rafttest.Tick),
		Storage:                   n.disk,
		MaxSizePerMsg:             1 << 20,
		MaxInflightMsgs:           256,
		CheckQuorum:               true, // these two are what etcd itself uses
		PreVote:                   true,
		DisableProposalForwarding: true,
		Logger:                    &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	must(err)
	return n, n.effects()
}

func (n *node) Tick() rafttest.Effects {
	n.raft.Tick()
	return n.effects()
}

func (n *node) Receive(body any) rafttest.Effects {
	m := body.(*pb.Message)
	n.raft.Step(m) // an error says that the message is old
	return n.effects()
}

func (n *node) Submit(command []byte) rafttest.Effects {
	if n.raft.BasicStatus().RaftState != raft.StateLeader || n.raft.Propose(command) != nil {
		return n.effects()
	}
	e := n.effects()
	last := n.pending[len(n.pending)-1]
	e.Index, e.Term = int(last.GetIndex()), int(last.GetTerm())
	return e
}

// effects carries out what package raft calls Ready.
func (n *node) effects() (e rafttest.Effects) {
	if !n.raft.HasReady() {
		return e
	}
	ready := n.raft.Ready()
	n.pending = ready.Entries
	for _, m := range ready.Messages {
		e.SendAfter = append(e.SendAfter, rafttest.Message{To: int(m.GetTo()), Body: m})
		if m.GetType() == pb.MsgSnap {
			n.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFinish)
		}
	}
	e.Commit = rafttest.Map(ready.CommittedEntries, entry)
	e.Save = func() rafttest.Effects {
		if ready.HardState != nil {
			must(n.disk.SetHardState(ready.HardState))
		}
		if !raft.IsEmptySnap(ready.Snapshot) {
			must(n.disk.ApplySnapshot(ready.Snapshot))
			n.applied = ready.Snapshot.GetMetadata().GetIndex()
		}
		must(n.disk.Append(ready.Entries))
		n.pending = nil
		n.compact()
		n.applied += uint64(len(ready.CommittedEntries))
		n.raft.Advance(ready)
		return n.effects()
	}
	return e
}

// compact replaces the entries that were applied with a snapshot, if there are many.
func (n *node) compact() {
	if first, err := n.disk.FirstIndex(); err != nil || n.applied < first+keep {
		return
	}
	_, err := n.disk.CreateSnapshot(n.applied, n.disk.members, []byte("the keys and values"))
	must(err)
	must(n.disk.Compact(n.applied))
}

func (n *node) Snapshot() (index, term int) {
	first, err := n.disk.FirstIndex()
	must(err)
	t, err := n.disk.Term(first - 1)
	must(err)
	return int(first - 1), int(t)
}

func (n *node) Log() []rafttest.Entry {
	first, err := n.disk.FirstIndex()
	must(err)
	last, err := n.disk.LastIndex()
	must(err)
	if len(n.pending) > 0 {
		last = n.pending[0].GetIndex() - 1
	}
	var entries []*pb.Entry
	if first <= last {
		entries, err = n.disk.Entries(first, last+1, 1<<40)
		must(err)
	}
	return append(rafttest.Map(entries, entry), rafttest.Map(n.pending, entry)...)
}

func entry(e *pb.Entry) rafttest.Entry { return rafttest.At(e.GetIndex(), e.GetTerm(), e.Data) }

var states = map[raft.StateType]string{
	raft.StateFollower: "follower", raft.StatePreCandidate: "candidate", raft.StateCandidate: "candidate", raft.StateLeader: "leader",
}

func (n *node) Status() rafttest.Status {
	s := n.raft.BasicStatus()
	return rafttest.Status{
		State: states[s.RaftState], Term: int(s.HardState.GetTerm()), VotedFor: int(s.HardState.GetVote()),
		LeaderID: int(s.Lead), CommitIndex: int(s.HardState.GetCommit()),
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

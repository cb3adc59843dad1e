// Package example is an adapter for a Raft that has a log and a disk, here the Raft of part 3. To test your own Raft,
// copy this file into your module, change the types, and add a test:
//
//	func TestConformance(t *testing.T) { rafttest.Conformance(t, NewNode) }
package example

import (
	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
)

// Node is one server, and the disk that survives its crashes.
type Node struct {
	cm   *raft.ConsensusModule
	disk *raft.MapStorage
}

// NewNode starts a server from whatever its disk holds.
func NewNode(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (Node, rafttest.Effects) {
	saved, _ := disk.Load() // never fails
	cm, out := raft.NewConsensusModule(id, peerIDs, saved)
	n := Node{cm, disk}
	return n, n.effects(out)
}

func (n Node) step(event raft.Event) rafttest.Effects { return n.effects(n.cm.Step(event)) }

func (n Node) ElectionTimeout() rafttest.Effects  { return n.step(raft.ElectionTimeout{}) }
func (n Node) HeartbeatTimeout() rafttest.Effects { return n.step(raft.HeartbeatTimeout{}) }
func (n Node) Receive(body any) rafttest.Effects  { return n.step(body.(raft.Message)) }

func (n Node) Submit(command []byte) rafttest.Effects { return n.step(raft.Submit{Command: command}) }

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

// Log returns a copy of the log. It allocates only once, because rafttest calls it after every step.
func (n Node) Log() []rafttest.Entry {
	last := n.cm.Status().LastIndex
	log := make([]rafttest.Entry, 0, last)
	for i := raft.Index(1); i <= last; i++ {
		e, _ := n.cm.Entry(i)
		log = append(log, rafttest.At(i, e.Term, e.Command))
	}
	return log
}

// effects turns what the algorithm asks for into rafttest's types.
func (n Node) effects(out raft.Effects) rafttest.Effects {
	e := rafttest.Effects{
		Index:          int(out.Submitted.Index),
		Term:           int(out.Submitted.Term),
		Send:           rafttest.Map(out.Send, message),
		SendAfter:      rafttest.Map(out.SendAfter, message),
		ElectionTimer:  rafttest.TimerAction(out.Timers[raft.ElectionTimer]),
		HeartbeatTimer: rafttest.TimerAction(out.Timers[raft.HeartbeatTimer]),
		Commit:         rafttest.Map(out.Commit, committed),
	}
	if out.Save.Needed() {
		e.Save = func() rafttest.Effects {
			_ = n.disk.Save(out.Save) // never fails
			now := n.cm.Status()
			return n.step(raft.Saved{Index: now.LastIndex, Term: now.Term})
		}
	}
	return e
}

func message(m raft.Message) rafttest.Message { return rafttest.Message{To: int(m.To), Body: m} }

func committed(e raft.CommitEntry) rafttest.Entry { return rafttest.At(e.Index, e.Term, e.Command) }

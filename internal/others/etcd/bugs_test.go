package etcd

import (
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"raftkv/internal/others/bugs"
	"raftkv/rafttest"
)

// TestPlantedBug runs the stories with the bug that the -bug flag selects, so it is expected to fail.
func TestPlantedBug(t *testing.T) {
	if bugs.Is("") {
		t.Skip("choose a bug with -bug")
	}
	rafttest.Conformance(t, newBuggyNode)
}

// buggyNode wraps the adapter and adds the planted bug.
type buggyNode struct{ *node }

func newBuggyNode(id uint64, peers []uint64, d *disk) (buggyNode, rafttest.Effects) {
	if d.MemoryStorage != nil {
		lose(d)
	}
	n, effects := newNode(id, peers, d)
	return buggyNode{n}, effects
}

// Receive alters a message before the server sees it.
func (n buggyNode) Receive(body any) rafttest.Effects {
	m := body.(*pb.Message)
	switch kind := m.GetType(); {
	case bugs.Is("before") && kind == pb.MsgApp:
		if term, err := n.disk.Term(m.GetIndex()); err == nil {
			m.LogTerm = &term
		}
	case bugs.Is("everyone") && (kind == pb.MsgVoteResp || kind == pb.MsgPreVoteResp),
		bugs.Is("confirms") && kind == pb.MsgAppResp:
		m.Reject = new(false)
	}
	return n.node.Receive(m)
}

// lose removes the vote or the last entry from a disk, if that is the planted bug.
func lose(d *disk) {
	state, _, err := d.InitialState()
	must(err)
	if state == nil { // the server crashed in its first save, so it has nothing to lose
		return
	}
	if bugs.Is("vote") {
		must(d.SetHardState(&pb.HardState{Term: state.Term, Commit: state.Commit}))
	}
	first, _ := d.FirstIndex()
	last, _ := d.LastIndex()
	if bugs.Is("entry") && first < last {
		entries, err := d.Entries(first, last, 1<<40)
		must(err)
		compacted, err := d.Term(first - 1)
		must(err)
		index, commit := first-1, min(state.GetCommit(), last-1)
		d.MemoryStorage = raft.NewMemoryStorage()
		if index > 0 {
			must(d.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &index, Term: &compacted}}))
		}
		must(d.Append(entries))
		must(d.SetHardState(&pb.HardState{Term: state.Term, Vote: state.Vote, Commit: &commit}))
	}
}

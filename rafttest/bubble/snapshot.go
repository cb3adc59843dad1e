package bubble

import "raftkv/rafttest"

// A SnapshotRaft is a LogRaft that replaces the beginning of its log with a snapshot. Its method Log
// then returns only the entries after the snapshot.
type SnapshotRaft interface {
	LogRaft

	// Snapshot returns the index and the term of the last entry that the snapshot covers. Both are 0 if
	// there is no snapshot.
	Snapshot() (index, term int)
}

// StartSnapshots is [Start] for a Raft with snapshots.
func StartSnapshots[D any, R SnapshotRaft](start func(s *Server, disk *D) R) rafttest.Start[uint64, Disk[D], *SnapshotNode] {
	return func(id uint64, peers []uint64, disk *Disk[D]) (*SnapshotNode, rafttest.Effects) {
		var raft R
		n, effects := Start(func(s *Server, disk *D) R {
			raft = start(s, disk)
			return raft
		})(id, peers, disk)
		return &SnapshotNode{n, raft}, effects
	}
}

// SnapshotNode is a LogNode with snapshots.
type SnapshotNode struct {
	*LogNode
	raft SnapshotRaft
}

// Snapshot implements [rafttest.SnapshotNode].
func (n *SnapshotNode) Snapshot() (index, term int) {
	n.server.inside(func() { index, term = n.raft.Snapshot() })
	return index, term
}

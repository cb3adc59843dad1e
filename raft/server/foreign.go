package server

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"raftkv/raft"
	"raftkv/raft/loop"
	"raftkv/raft/storage"
)

// The id of a cluster is a hash of its name and its first members. So a cluster that begins a second
// time with the same flags has the id of the first, and only the stores of the servers tell the two
// apart. A server of the other cluster is called foreign here. This server refuses it and reports it,
// but does not stop: it cannot know which of the two clusters the operator wants, and a forgotten old
// server must not stop a cluster.

// foreignFor is how long a refused server counts as foreign. While it runs, the two servers try to
// connect several times a second.
const foreignFor = 3 * time.Second

var (
	errNeverAdded  = errors.New("this cluster has never had that member, so two clusters have the same id")
	errNotInTheLog = errors.New("it says that it was added again, and this server waits for the leader to confirm that")
)

// refusals has the time of the last refusal of each foreign server.
type refusals struct {
	mu   sync.Mutex
	last map[raft.ServerID]time.Time
}

// note records the result of a handshake, and reports whether the server has just become foreign.
func (r *refusals) note(id raft.ServerID, foreign bool) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetOld()
	_, known := r.last[id]
	if foreign {
		r.last[id] = time.Now()
	} else {
		delete(r.last, id)
	}
	return foreign && !known
}

func (r *refusals) forgetOld() {
	maps.DeleteFunc(r.last, func(_ raft.ServerID, at time.Time) bool { return time.Since(at) > foreignFor })
}

// Foreign returns the servers that this one refuses because they have its cluster's id, but not its
// cluster's data. The list is sorted, and a server leaves it a few seconds after it has stopped. The cause is
// a wrong or empty directory on one of the two sides, and neither side can tell on which.
func (n *Node) Foreign() []raft.ServerID {
	n.refused.mu.Lock()
	defer n.refused.mu.Unlock()
	n.refused.forgetOld()
	return slices.Sorted(maps.Keys(n.refused.last))
}

// checkPeer is the transport's CheckStore.
func (n *Node) checkPeer(id raft.ServerID, store raft.StoreID, announced raft.Index) (newer bool, err error) {
	if announced <= n.Status().CommitIndex {
		announced = 0 // this server has that entry, so its own configuration knows better
	}
	switch {
	case n.neverAdded(id, store):
		err = errNeverAdded
	case n.awaitsLeader(id, store, announced):
		return false, errNotInTheLog
	default:
		newer, err = n.checkStore(n.files.RememberStore)(id, store, announced)
	}
	if n.refused.note(id, errors.Is(err, errNeverAdded) || errors.Is(err, storage.ErrForeignStore)) {
		n.config.Logger.Error("another server has the id of this cluster, but not its data: one of the two runs on a wrong or an empty directory; "+
			"see \"Servers do not belong together\" in docs/runbook.md", "id", uint64(n.config.Raft.ID), "server", uint64(id))
	}
	return newer, err
}

// neverAdded reports whether a server cannot be in this cluster. Usually a server that is not in the configuration
// can be in a newer one. But if this server began the cluster alone, then only this server can make the
// second configuration. It can lose that entry in a crash, but not the stores of those who have received it.
func (n *Node) neverAdded(id raft.ServerID, store raft.StoreID) bool {
	c, index := n.Configuration()
	return index == 0 && len(c.Members()) == 1 && n.files.KnownStores()[id] != store
}

// awaitsLeader reports whether it is too early to believe a server which announces that it was added again with a
// new store (loop.StoreSince). A foreign server announces the same if its own cluster has added it at a higher index. If
// this server believed it, the foreign store would replace the right one for good. A leader soon sends the entry
// if it exists. So the announcement counts only if this server has been without a leader for some time, as it is
// if the new server is the leader.
func (n *Node) awaitsLeader(id raft.ServerID, store raft.StoreID, announced raft.Index) bool {
	c, _ := n.Configuration()
	_, newer, _ := loop.StoreSince(c, id, announced)
	known, met := n.files.KnownStores()[id]
	view, now := n.View()
	return newer && met && known != store && now-view.Known.HeardAt < patienceTimeouts*n.config.ElectionTimeout
}

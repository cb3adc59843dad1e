package kvservice

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
	"raftkv/raft/loop"
)

// leasingRaft shows itself as the only voter, so its lease needs no reports.
type leasingRaft struct {
	*scriptedRaft
	lease bool
}

func (r *leasingRaft) View() (*loop.View, time.Duration) {
	return &loop.View{
		Status: r.Status(), Configuration: raft.NewConfiguration(1), ElectionTimeout: time.Second,
		Known: loop.Known{Lease: r.lease, LeaseIndex: r.readIndex},
	}, 0
}

func serveLeasing(t *testing.T) (*KVService, *leasingRaft) {
	r := &leasingRaft{scriptedRaft: &scriptedRaft{commits: make(chan raft.CommitEntry)}}
	s := runOn(t, Config{ID: 1}, r.scriptedRaft, r)
	s.lead(r.scriptedRaft, 1)
	s.locked(s.pollPeers)
	return s, r
}

// trustingRaft has no View, and claims a lease that only its own election timeout supports.
type trustingRaft struct{ *scriptedRaft }

func (r trustingRaft) LeaseIndex() (raft.Index, bool) { return r.readIndex, true }

func TestEngineWithoutViewGetsNoLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &scriptedRaft{commits: make(chan raft.CommitEntry)}
		s := runOn(t, Config{ID: 1}, r, trustingRaft{r})
		s.lead(r, 1)
		const read = `{"Key":"x","Consistency":"lease"}`
		requireStatus(t, s, api.StatusOK, api.PathGet, read)

		r.readError = &raft.NotLeaderError{} // no majority confirms the leader
		_, answer := post(s, api.PathGet, read)
		require.Contains(t, answer, string(api.StatusNotLeader))
	})
}

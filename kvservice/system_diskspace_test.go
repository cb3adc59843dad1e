package kvservice

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
	"raftkv/raft/server"
)

// nearlyFull is a real Raft node that reports little free disk space.
type nearlyFull struct{ *server.Node }

func (nearlyFull) FreeBytes() (uint64, bool) { return reservedLog - 1, true }

// A leader with a full disk refuses writes, whichever server the client asks. One follower with a full
// disk does not stop writes.
func TestSystemNearlyFullDiskOfTheLeader(t *testing.T) {
	s := newSteadySystem(t)
	open := s.open
	s.open = func(config server.NodeConfig, service *KVService) (Engine, error) {
		engine, err := open(config, service)
		return nearlyFull{engine.(*server.Node)}, err
	}
	s.stop(2)
	s.start(2)
	s.insist(2, api.PathPut, `{"Key":"x","Value":"1"}`)
	var lock api.PutResponse
	answer := s.insist(2, api.PathPut, `{"Key":"lock","Value":"ann","TTLMillis":3600000}`)
	require.NoError(t, json.Unmarshal([]byte(answer), &lock))

	s.transfer(1, 2)
	s.catchUp()
	for _, id := range []raft.ServerID{1, 2, 3} {
		_, answer := s.post(id, api.PathAdd, `{"Key":"x","Amount":1}`)
		require.Contains(t, answer, `"RespStatus":"DiskFull","Outcome":"not_applied"`, "at server %d", id)
	}
	s.insist(3, api.PathRenew, fmt.Sprintf(`{"Key":"lock","IfVersion":%d,"TTLMillis":100}`, lock.Version))
	s.eventually("the lock expires", func() bool {
		return strings.Contains(s.insist(3, api.PathGet, `{"Key":"lock"}`), `"KeyFound":false`)
	})

	s.transfer(2, 3)
	s.catchUp()
	require.Contains(t, s.insist(2, api.PathAdd, `{"Key":"x","Amount":1}`), `"PrevValue":"1"`)
}

func TestSystemNearlyFullDisksOfBothFollowers(t *testing.T) {
	s := newSteadySystem(t)
	const put = `{"Key":"x","Value":"1","ClientID":"ann","RequestID":1}`
	s.insist(1, api.PathPut, put)
	open := s.open
	s.open = func(config server.NodeConfig, service *KVService) (Engine, error) {
		engine, err := open(config, service)
		return nearlyFull{engine.(*server.Node)}, err
	}
	for _, id := range []raft.ServerID{2, 3} {
		s.stop(id)
		s.start(id)
	}
	s.eventually("the leader refuses", func() bool {
		_, answer := s.post(1, api.PathPut, `{"Key":"y","Value":"1"}`)
		return strings.Contains(answer, "which the leader needs for a majority, is nearly full")
	})
	require.Contains(t, s.insist(1, api.PathPut, put), `"Duplicate":true`)
	require.Contains(t, s.insist(1, api.PathGet, `{"Key":"x"}`), `"Value":"1"`)
	s.insist(1, api.PathDelete, `{"Key":"x"}`)
}

// smallDisk is a real Raft node whose files share a disk of the given size.
type smallDisk struct {
	*server.Node
	size *atomic.Uint64
}

func (d smallDisk) FreeBytes() (uint64, bool) {
	log, snapshots := d.DiskBytes()
	return d.size.Load() - log - snapshots, true
}

// The deleted value is in a snapshot and in the log of each follower. One snapshot take must remove both.
func TestSystemFullDisksRecoverByTheirAdvice(t *testing.T) {
	s := newSteadySystem(t)
	var size atomic.Uint64
	size.Store(1 << 40)
	open := s.open
	s.open = func(config server.NodeConfig, service *KVService) (Engine, error) {
		config.SegmentBytes, config.TrailingBytes = 4096, 1000
		engine, err := open(config, service)
		return smallDisk{engine.(*server.Node), &size}, err
	}
	for _, id := range []raft.ServerID{2, 3} {
		s.stop(id)
		s.start(id)
	}
	take := func() {
		s.catchUp()
		s.insist(2, api.PathAdminSnapshot, `{}`)
		s.insist(3, api.PathAdminSnapshot, `{}`)
	}
	putGets := func(text string) {
		s.eventually(text, func() bool {
			_, answer := s.post(1, api.PathPut, `{"Key":"y","Value":"1"}`)
			return strings.Contains(answer, text)
		})
	}
	for _, bytes := range []int{600_000, 600_000, 2000} { // more than the first segment holds
		s.insist(1, api.PathPut, fmt.Sprintf(`{"Key":"k%d","Value":%q}`, bytes, strings.Repeat("v", bytes)))
	}
	take()
	size.Store(reservedLog + 500_000)
	putGets("delete keys and run raftkv snapshot take")
	s.insist(1, api.PathDelete, `{"Key":"k600000"}`)
	take()
	putGets(`"RespStatus":"OK"`)
}

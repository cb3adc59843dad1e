package kvservice

import (
	"encoding/json"
	"fmt"
	"strings"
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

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

// nearlyFull is a real engine whose disk reports little room.
type nearlyFull struct{ Engine }

func (nearlyFull) FreeBytes() (uint64, bool) { return reservedLog - 1, true }

// Only the disk of the present leader counts, whichever server the client asks.
func TestSystemNearlyFullDiskOfTheLeader(t *testing.T) {
	s := newSteadySystem(t)
	open := s.open
	s.open = func(config server.NodeConfig, service *KVService) (Engine, error) {
		engine, err := open(config, service)
		return nearlyFull{engine}, err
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

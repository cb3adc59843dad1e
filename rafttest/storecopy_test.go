package rafttest_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part5"
)

// spoiled is part 5, but once the key "spoil" has been written, k1 is wrong on server 2.
type spoiled struct {
	part5.Service
	id raft.ServerID
}

func newSpoiled(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (spoiled, rafttest.Effects) {
	n, effects := part5.NewService(id, peerIDs, disk)
	return spoiled{n, id}, effects
}

func (n spoiled) Data() map[string]string {
	data := n.Service.Data()
	if n.id == 2 && data["spoil"] != "" {
		data["k1"] = "bad"
	}
	return data
}

func TestExpectSeesWhatAWriteDoesToALargeStore(t *testing.T) {
	failure := failureOf(1, func(t rafttest.TB) {
		c := rafttest.NewKV(t, 3, newSpoiled)
		a := c.Client()
		for i := range 120 {
			a.Put(fmt.Sprint("k", i), "v")
		}
		c.Expect("k1", "v")
		a.Put("spoil", "yes")
		c.Expect("k1", "v")
	})
	require.Contains(t, failure, `on server 2 k1 is "bad" and not "v"`)
}

// misreader is part 5, but its response to a get of x is wrong.
type misreader struct{ part5.Service }

func newMisreader(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (misreader, rafttest.Effects) {
	n, effects := part5.NewService(id, peerIDs, disk)
	return misreader{n}, effects
}

func (n misreader) Call(r rafttest.Request) (func() (rafttest.Answer, bool), rafttest.Effects) {
	if r.Op == "get" && r.Key == "x" {
		r.Key = "y"
	}
	return n.Service.Call(r)
}

func TestExpectChecksACallThatWasOpenAtTheLastCheck(t *testing.T) {
	checked := false
	failure := failureOf(1, func(t rafttest.TB) {
		c := rafttest.NewKV(t, 3, newMisreader)
		a := c.Client()
		a.Put("x", "1")
		c.LoseAnswersTo(a)
		get := a.StartGet("x")
		c.Expect("y", "")
		checked = true
		c.HearAgain(a)
		get.Wait()
		c.Expect("y", "")
	})
	require.True(t, checked, failure)
	require.Contains(t, failure, "not linearizable: key x")
}

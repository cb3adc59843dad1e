package rafttest_test

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part5"
)

// hooked is part 5 with a hook that runs in each heartbeat's step.
type hooked struct {
	part5.Service
	hook func()
}

func (h hooked) HeartbeatTimeout() rafttest.Effects {
	h.hook()
	return h.Service.HeartbeatTimeout()
}

func newHooked(t rafttest.TB, hook func(c *rafttest.KV)) (c *rafttest.KV) {
	return rafttest.NewKV(t, 3, func(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage) (hooked, rafttest.Effects) {
		s, effects := part5.NewService(id, peers, disk)
		return hooked{s, func() { hook(c) }}, effects
	})
}

func panicOf(f func()) (broken any) {
	defer func() { broken = recover() }()
	f()
	return nil
}

func TestOverlappingGoroutinesAreToldAboutGo(t *testing.T) {
	for name, intrude := range map[string]func(c *rafttest.KV){
		"the same method": func(c *rafttest.KV) { c.RunFor(time.Millisecond) },
		"a client":        func(c *rafttest.KV) { c.Client().Append("x", "a") },
		"its own crash":   func(c *rafttest.KV) { c.Crash(c.Leader()) },
		"a crash":         func(c *rafttest.KV) { c.CrashLeader() },
		"its own crash after a restart": func(c *rafttest.KV) {
			leader := c.Leader()
			follower := c.Others(leader)[0]
			c.Crash(follower)
			c.Restart(follower)
			c.Crash(leader)
		},
	} {
		var second any
		r := new(recorder)
		c := newHooked(r, func(c *rafttest.KV) { inGoroutine(func() { second = panicOf(func() { intrude(c) }) }) })
		require.Contains(t, panicOf(func() { c.RunFor(time.Second) }), "Use Cluster.Go", name)
		require.Contains(t, second, "Use Cluster.Go", name)
		require.Empty(t, r.failure, "there must be no verdict on Raft")
	}
}

func TestGoroutinesCanTakeTurns(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	t.Run("subtest", func(*testing.T) { c.Client().Append("x", "a") })
	var mu sync.Mutex
	var wg sync.WaitGroup
	for range 3 {
		client := c.Client() // needs no lock
		wg.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			client.Append("x", "a")
		})
	}
	wg.Wait()
	c.RunUntil(func() bool {
		inGoroutine(func() { c.Client().Append("x", "a") })
		return true
	})
	c.Expect("x", "aaaaa")
}

func TestCallbacksCanUseTheCluster(t *testing.T) {
	var once sync.Once
	c := newHooked(t, func(c *rafttest.KV) {
		once.Do(func() { inGoroutine(func() { c.Isolate(c.Leader()) }) })
	})
	c.OnLost = func(w rafttest.Waiting) {
		c.Heal()
		c.Crash(c.Server(w.To))
		c.Go(func() { c.Client().Append("x", "a") })
	}
	c.RunFor(time.Second)
	c.Wait()
	require.Len(t, c.Running(), 2)
	c.Expect("x", "a")
}

func TestARaftsGoroutineCanCrashAnotherServer(t *testing.T) {
	c := newHooked(t, func(c *rafttest.KV) { inGoroutine(func() { c.Crash(c.Others(c.Leader())[0]) }) })
	c.RunUntil(func() bool { return len(c.Running()) == 2 })
}

func TestARaftsGoroutineCanRestartAnotherServer(t *testing.T) {
	c := newHooked(t, func(c *rafttest.KV) { inGoroutine(func() { c.Restart(c.Server(1)) }) })
	c.Crash(c.Server(1))
	c.RunUntil(func() bool { return len(c.Running()) == 3 })
}

// timedOut is a test that has failed while its cluster is still running.
type timedOut struct {
	recorder
	cleanups []func()
}

func (t *timedOut) Cleanup(f func()) { t.cleanups = append(t.cleanups, f) }
func (t *timedOut) Failed() bool     { return true }

func TestATestsOwnTimeoutIsNoOverlap(t *testing.T) {
	for _, cache := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} { // a failed test saves its run there
		t.Setenv(cache, t.TempDir())
	}
	test := new(timedOut)
	c := newHooked(test, func(*rafttest.KV) { // the step hangs, and the test ends meanwhile
		inGoroutine(func() {
			for _, cleanup := range test.cleanups {
				assert.Nil(t, panicOf(cleanup))
			}
		})
		runtime.Goexit()
	})
	inGoroutine(func() { c.RunFor(time.Second) })
	require.Empty(t, c.Running())
}

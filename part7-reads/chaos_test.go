package raft_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	raft "raftkv/part7-reads"
	"raftkv/rafttest"
	"raftkv/rafttest/part7"
)

// Stories in virtual time, see package rafttest.

// TestMain runs the simplest tests first, and stops at the first failure. It names the unit tests,
// which run after the tests that have a picture.
func TestMain(m *testing.M) {
	parttest.Main(m, "TestNoReadBeforeAnOwnEntryIsCommitted", "TestOlderHeartbeatConfirmsNoRead",
		"TestReadsFailWithTheLeadership", "TestRestartedServerIgnoresCandidatesAtFirst",
		"TestLatePreVoteDoesNotCount", "TestOurLeaderForgetsFailedReads", "TestRule.*", "TestServer.*")
}

// Conformance has the tests that every Raft must pass.
func TestConformance(t *testing.T) { rafttest.Conformance(t, rafttest.Strict(part7.NewNode)) }

// Each kind of request gets the right answer, also if several clients ask at once.
func TestWithoutFaults(t *testing.T) {
	rafttest.NewKV(t, 3, rafttest.Strict(part7.NewService)).RunWithoutFaults()
}

// Clients write and read while servers crash and messages get lost. Every get is linearizable.
// Each seed draws its own kinds of faults, and its own sizes.
func TestSwarm(t *testing.T) {
	rafttest.EachSeed(t, 12, func(t *testing.T) {
		rafttest.NewKV(t, 3, rafttest.Strict(part7.NewService)).Swarm(rafttest.SwarmOptions{})
	})
}

// PV-1. In part 6 this server comes back with a higher term, and deposes the leader.
func TestServerThatWasCutOffDoesNotDisturb(t *testing.T) {
	c := rafttest.New(t, 3, part7.NewNode)
	leader := c.WaitForLeader()
	term := leader.Status().Term
	c.Isolate(c.Others(leader)[0])
	c.RunFor(3 * time.Second)
	c.Heal()
	c.RunFor(time.Second)
	require.Equal(t, leader, c.CheckSingleLeader())
	require.Equal(t, term, leader.Status().Term)
}

// PV-2. One follower cannot hear the leader. Its log is good enough to win.
func TestFollowersKeepAWorkingLeader(t *testing.T) {
	c := rafttest.New(t, 3, part7.NewNode)
	c.WaitAllEqual()
	leader := c.WaitForLeader()
	term := leader.Status().Term
	c.Cut(leader, c.Others(leader)[0])
	c.RunFor(3 * time.Second)
	require.Equal(t, leader, c.CheckSingleLeader())
	require.Equal(t, term, leader.Status().Term)
}

// PV-3. The followers hear the leader, so they protect it. But it can commit nothing.
func TestLeaderThatHearsNoAnswersStepsDown(t *testing.T) {
	c := rafttest.New(t, 3, part7.NewNode)
	old := c.WaitForLeader()
	for _, s := range c.Others(old) {
		c.CutOneWay(s, old)
	}
	c.RunFor(2*rafttest.ElectionTimeout + rafttest.MaxDelay)
	require.NotEqual(t, "leader", old.Status().State)
	require.NotEqual(t, old, c.CheckSingleLeader())
}

func TestGetSkipsTheLog(t *testing.T) {
	for _, n := range []int{1, 3} {
		c := rafttest.NewKV(t, n, part7.NewService)
		a := c.Client()
		a.Put("x", "1")
		entries := len(c.WaitForLeader().Log())
		for range 10 {
			require.Equal(t, "1", a.Get("x"))
		}
		require.Len(t, c.WaitForLeader().Log(), entries)
	}
}

// READ-2. The old leader still believes that it leads, and its store has the old value. Its
// clock stands still, as in a long pause, so its quorum check does not help.
func TestOldLeaderDoesNotAnswerAGet(t *testing.T) {
	paused := raft.None
	c := rafttest.NewKV(t, 3, func(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (pausable, rafttest.Effects) {
		s, effects := part7.NewService(id, peerIDs, disk)
		return pausable{s, func() bool { return id == paused }}, effects
	})
	a, b := c.Client(), c.Client()
	a.Put("x", "old")
	old := c.WaitForLeader()
	paused = raft.ServerID(old.ID())
	c.Isolate(old)
	b.AskFirst(c.WaitForLeader())
	b.Put("x", "new")
	require.Equal(t, "leader", old.Status().State)
	a.AskFirst(old)
	require.Equal(t, "new", a.Get("x")) // from the new leader, after a timeout
}

// pausable is a server whose contact timer can fail to fire.
type pausable struct {
	part7.Service
	paused func() bool
}

func (p pausable) ContactTimeout() rafttest.Effects {
	if p.paused() {
		return rafttest.Effects{}
	}
	return p.Service.ContactTimeout()
}

// Each leader crashes before its followers know that its last write is committed.
func TestGetAfterEveryLeaderCrashes(t *testing.T) {
	c := rafttest.NewKV(t, 3, part7.NewService)
	a := c.Client()
	for i := range 10 {
		a.Put("x", fmt.Sprint(i))
		dead := c.CrashLeader()
		a.AskFirst(c.WaitForLeader())
		require.Equal(t, fmt.Sprint(i), a.Get("x"))
		c.Restart(dead)
	}
}

// Clients write and read while leaders crash and messages get lost. No get is in a log, and
// every get is linearizable.
func TestChaosWithReads(t *testing.T) {
	rafttest.EachSeed(t, 20, func(t *testing.T) {
		confirmed := 0
		c := rafttest.NewKV(t, 3, func(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (part7.Service, rafttest.Effects) {
			s, effects := part7.NewService(id, peerIDs, disk)
			s.Watch(func(out raft.Effects) {
				for _, read := range out.Reads {
					if read.Err == nil {
						confirmed++
					}
				}
			})
			return s, effects
		})
		w := newClients(c)
		c.StartChaos(4 * time.Second)
		w.work(4 * time.Second)
		dead := c.CrashLeader()
		w.work(time.Second)
		c.Restart(dead)
		w.check(t)
		require.GreaterOrEqual(t, confirmed, w.gets)
		for _, command := range c.WaitAllEqual() {
			require.Contains(t, command, `"Kind":"append"`)
		}
	})
}

// clients are five clients. Two append words to x, and three read x.
type clients struct {
	c     *rafttest.KV
	all   []*rafttest.Client
	calls []*rafttest.Call // the latest of each client
	words []string         // all that were appended
	gets  int
}

func newClients(c *rafttest.KV) *clients {
	return &clients{c: c, all: []*rafttest.Client{c.Client(), c.Client(), c.Client(), c.Client(), c.Client()}, calls: make([]*rafttest.Call, 5)}
}

// work lets time pass. Every 50 ms, each client that has its answer makes a new call.
func (w *clients) work(span time.Duration) {
	for end := w.c.Now() + span; w.c.Now() < end; w.c.RunFor(50 * time.Millisecond) {
		for i, a := range w.all {
			switch {
			case w.calls[i] != nil && !w.calls[i].Done():
			case i < 2:
				word := fmt.Sprint(len(w.words))
				w.words = append(w.words, word)
				w.calls[i] = a.StartAppend("x", word+" ")
			default:
				w.gets++
				w.calls[i] = a.StartGet("x")
			}
		}
	}
}

// check waits for all answers. Each word must be there once, on every server, and one order
// of the calls must explain all answers.
func (w *clients) check(t *testing.T) {
	for _, call := range w.calls {
		call.Wait()
	}
	value := w.c.Read("x")
	require.ElementsMatch(t, w.words, strings.Fields(value))
	w.c.Expect("x", value)
}

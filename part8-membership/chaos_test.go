package raft_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/part8"
)

// Stories in virtual time, see package rafttest.

// TestMain runs the simplest tests first, and stops at the first failure. It names the unit tests,
// which run after the tests that have a picture.
func TestMain(m *testing.M) {
	parttest.Main(m, "TestEveryDecisionNeedsBothMajorities", "TestChangesThatAreRefused", "TestWaitingChangeIsGivenUp",
		"TestSnapshotHasTheConfigurationOfItsIndex", "TestNewServerStartsNoElection",
		"TestOurLeaderIgnoresARemovedServer", "TestRule.*", "TestServer.*")
}

// Conformance has the tests that every Raft must pass.
func TestConformance(t *testing.T) { rafttest.Conformance(t, rafttest.Strict(part8.NewNode)) }

// Each kind of request gets the right answer, also if several clients ask at once.
func TestWithoutFaults(t *testing.T) {
	rafttest.NewKV(t, 5, rafttest.Strict(part8.NewServiceOf(1, 2, 3))).RunWithoutFaults()
}

// The cluster grows and shrinks while clients write and read, servers crash and messages get lost.
// Each seed draws its own kinds of faults, and its own sizes.
func TestSwarm(t *testing.T) {
	rafttest.EachSeed(t, 12, func(t *testing.T) {
		rafttest.NewKV(t, 5, rafttest.Strict(part8.NewServiceOf(1, 2, 3))).Swarm(rafttest.SwarmOptions{ChangeVoters: true})
	})
}

// newCluster returns five servers, of which 1 to 3 vote, and their leader. x is "1".
func newCluster(t *testing.T) (*rafttest.KV, *rafttest.Server) {
	c := rafttest.NewKV(t, 5, part8.NewServiceOf(1, 2, 3))
	c.Client().Put("x", "1")
	c.WaitAllEqual()
	return c, c.WaitForLeader()
}

// joint reports whether a server uses a joint configuration.
func joint(s *rafttest.Server) bool { return len(s.Configuration().OldVoters) > 0 }

func TestClusterGrowsAndShrinks(t *testing.T) {
	c, _ := newCluster(t)
	a := c.Client()
	want := "1"
	for _, voters := range [][]int{{1, 2, 3, 4, 5}, {4, 5}, {1}, {2, 3, 4}} {
		c.ChangeConfiguration(voters...)
		a.Append("x", "+")
		want += "+"
		c.RestartAll() // the configuration is in the log, or in the snapshot
		c.Expect("x", want)
		require.Equal(t, voters, c.WaitForLeader().Configuration().Voters)
	}
}

// CONF-5. With four voters, two of them down, nothing could be committed.
func TestNewServerCatchesUpBeforeItVotes(t *testing.T) {
	c, leader := newCluster(t)
	c.Crash(c.Others(leader)[0])
	c.Crash(c.Server(4))
	require.NoError(t, leader.ChangeConfiguration(1, 2, 3, 4))
	c.Client().Put("x", "2")
	require.Equal(t, rafttest.Configuration{Voters: []int{1, 2, 3}}, leader.Configuration())
	c.Restart(c.Server(4))
	c.RunUntil(func() bool { return len(leader.Configuration().Voters) == 4 && !joint(leader) })
	c.Expect("x", "2")
}

// CONF-6.
func TestLeaderRemovesItself(t *testing.T) {
	c, old := newCluster(t)
	require.NoError(t, old.ChangeConfiguration(4, 5))
	c.RunUntil(func() bool { return old.Status().State != "leader" })
	require.GreaterOrEqual(t, old.Status().CommitIndex, old.Configuration().Index)
	require.GreaterOrEqual(t, c.WaitForLeader().ID(), 4)
	c.Expect("x", "1")
}

// CONF-6. Only the leader has C_new, in which it does not vote. The other server needs its
// vote, and cannot get it.
func TestRemovedServerHasTheOnlyLogThatCanWin(t *testing.T) {
	c := rafttest.New(t, 2, part8.NewNode)
	c.WaitAllEqual()
	old := c.WaitForLeader()
	other := c.Others(old)[0]
	require.NoError(t, old.ChangeConfiguration(other.ID()))
	c.RunUntil(func() bool { return !joint(old) })
	c.Isolate(old)
	c.RunFor(time.Second)
	require.True(t, joint(other))
	c.RestartAll()
	c.Heal()
	c.RunUntil(func() bool { return c.Leader() == other })
}

// CONF-7.
func TestRemovedServerDoesNotDisturb(t *testing.T) {
	c, leader := newCluster(t)
	c.ChangeConfiguration(leader.ID(), 4, 5)
	term := leader.Status().Term
	c.RunFor(5 * time.Second)
	require.Equal(t, "precandidate", c.Others(leader)[0].Status().State) // it has not learned that it was removed
	require.Equal(t, leader, c.CheckSingleLeader())
	require.Equal(t, term, leader.Status().Term)
}

// CONF-3.
func TestNextLeaderFinishesTheChange(t *testing.T) {
	c, old := newCluster(t)
	require.NoError(t, old.ChangeConfiguration(1, 2, 3, 4, 5))
	c.RunUntil(func() bool { return joint(c.Others(old)[0]) && joint(c.Others(old)[1]) })
	c.Isolate(old)
	c.Crash(old)
	next := c.WaitForLeader()
	require.True(t, joint(next))
	c.RunUntil(func() bool { return !joint(next) })
	require.Equal(t, []int{1, 2, 3, 4, 5}, next.Configuration().Voters)
	c.Expect("x", "1")
}

// CONF-1 and CONF-2. The leader is cut off with the new servers. They are a majority of the new
// voters, but the other two founders are a majority of the old ones, and go on.
func TestConfigurationIsLostWithItsEntry(t *testing.T) {
	c, old := newCluster(t)
	for _, s := range []*rafttest.Server{old, c.Server(4), c.Server(5)} {
		c.Cut(s, c.Others(old)[0])
		c.Cut(s, c.Others(old)[1])
	}
	require.NoError(t, old.ChangeConfiguration(old.ID(), 4, 5))
	c.RunUntil(func() bool { return joint(old) })
	c.Client().Put("x", "2")
	c.RunFor(time.Second)
	require.NotEqual(t, old, c.CheckSingleLeader())
	c.Heal()
	c.Expect("x", "2")
	require.False(t, joint(old))
	require.Equal(t, []int{1, 2, 3}, old.Configuration().Voters)
}

// An operator asks for random voters again and again, while clients write and read, leaders
// crash and messages get lost.
func TestChaosWithChanges(t *testing.T) {
	rafttest.EachSeed(t, 20, func(t *testing.T) {
		committed := map[raft.Index]bool{} // the entries with a configuration
		c := rafttest.NewKV(t, 5, func(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (part8.Service, rafttest.Effects) {
			s, effects := part8.NewServiceOf(1, 2, 3)(id, peerIDs, disk)
			s.Watch(func(out raft.Effects) {
				for _, e := range out.Commit {
					if e.Kind == raft.EntryConfiguration {
						committed[e.Index] = true
					}
				}
			})
			return s, effects
		})
		w := newClients(c)
		c.ChangeConfiguration(3, 4, 5)
		dead := c.CrashLeader()
		w.work(500 * time.Millisecond)
		c.Restart(dead)
		random := rand.New(rand.NewPCG(uint64(c.Now()), 0)) // the time depends on the seed
		c.StartChaos(4 * time.Second)
		for range 40 {
			voters := rafttest.Map(random.Perm(5)[:1+random.IntN(5)], func(i int) int { return i + 1 })
			for _, s := range c.Running() {
				_ = s.ChangeConfiguration(voters...) // only a leader that is ready takes it
			}
			w.work(100 * time.Millisecond)
		}
		c.ChangeConfiguration(1, 2, 3, 4, 5)
		w.check(t)
		require.GreaterOrEqual(t, len(committed), 4) // two for each change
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

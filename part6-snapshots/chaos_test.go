package raft_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	raft "raftkv/part6-snapshots"
	"raftkv/rafttest"
	"raftkv/rafttest/part6"
)

// Stories in virtual time, see package rafttest.

// TestMain runs the simplest tests first, and stops at the first failure. It names the unit tests,
// which run after the tests that have a picture.
func TestMain(m *testing.M) {
	parttest.Main(m, "TestEntriesAfterASnapshotStayOnlyIfTheTermsMatch", "TestOlderSnapshotChangesNothing",
		"TestSnapshotOfAnOldLeaderIsRefused", "TestReplyCountsForTheSnapshotThatWasSent",
		"TestEntriesThatTheSnapshotCovers", "TestVoteAfterASnapshot", "TestOurFollowerAcceptsEntriesInsideItsSnapshot", "TestRule.*", "TestServer.*")
}

// Conformance has the tests that every Raft must pass.
func TestConformance(t *testing.T) { rafttest.Conformance(t, rafttest.Strict(part6.NewNode)) }

// Each kind of request gets the right answer, also if several clients ask at once.
func TestWithoutFaults(t *testing.T) {
	rafttest.NewKV(t, 3, rafttest.Strict(part6.NewService)).RunWithoutFaults()
}

// Clients write and read while servers crash and messages get lost. Servers fall behind, and catch
// up with snapshots. Each seed draws its own kinds of faults, and its own sizes.
func TestSwarm(t *testing.T) {
	rafttest.EachSeed(t, 12, func(t *testing.T) {
		rafttest.NewKV(t, 3, rafttest.Strict(part6.NewService)).Swarm(rafttest.SwarmOptions{})
	})
}

// A server takes a snapshot after every five entries.

// snapshotIndex returns the last index that the snapshot of a running server covers.
func snapshotIndex(s *rafttest.Server) int {
	index, _ := s.Node().(rafttest.SnapshotNode).Snapshot()
	return index
}

func TestLogStaysShort(t *testing.T) {
	c := rafttest.NewKV(t, 3, part6.NewService)
	a := c.Client()
	for i := range 50 {
		a.Put("x", fmt.Sprint(i))
	}
	c.Expect("x", "49")
	for _, s := range c.Servers() {
		require.Less(t, len(s.Node().(rafttest.LogNode).Log()), 10)
	}
}

func TestFollowerNeedsASnapshot(t *testing.T) {
	c := rafttest.NewKV(t, 3, part6.NewService)
	leader := c.WaitForLeader()
	behind := c.Others(leader)[0]
	c.Crash(behind)
	a := c.Client()
	for range 12 {
		a.Append("x", "a")
	}
	require.Greater(t, snapshotIndex(leader), len(behind.Log())) // the entries that it needs are gone
	c.Restart(behind)
	c.Expect("x", "aaaaaaaaaaaa")
}

// retryAfterSnapshot loses the answer to "append x bar". Snapshots replace its entry, and all
// servers restart from them. Then the client's retry arrives. It returns the value of x.
func retryAfterSnapshot(c *rafttest.KV) string {
	a, b := c.Client(), c.Client()
	a.Put("x", "foo")
	c.LoseAnswersTo(a)
	call := a.StartAppend("x", "bar")
	c.RunUntil(call.Committed)
	for range 5 {
		b.Put("y", "1")
	}
	c.WaitAllEqual()
	c.RunFor(rafttest.MaxDelay)
	c.RestartAll()
	c.HearAgain(a)
	call.Wait()
	return c.Read("x")
}

func TestRetryAfterSnapshot(t *testing.T) {
	c := rafttest.NewKV(t, 3, part6.NewService)
	require.Equal(t, "foobar", retryAfterSnapshot(c))
	c.Expect("x", "foobar")
}

// A leader that is cut off takes many commands. The snapshot of the next leader ends in the
// middle of them, and none of them may stay.
func TestSnapshotReplacesAWrongLog(t *testing.T) {
	c := rafttest.New(t, 3, part6.NewNode)
	old := c.WaitForLeader()
	c.Isolate(old)
	for i := range 20 {
		old.Submit(fmt.Sprint("lost=", i))
	}
	var commands []string
	for i := range 7 {
		commands = append(commands, fmt.Sprint("x=", i))
		c.Submit(commands[i]).WaitCommitted()
	}
	c.Heal()
	c.WaitAllApplied(commands...)
}

func TestFollowerCrashesWhileItInstalls(t *testing.T) {
	c := rafttest.New(t, 3, part6.NewNode)
	c.Commit("x=0")
	c.WaitAllEqual()
	behind := c.Others(c.WaitForLeader())[0]
	c.Crash(behind)
	c.Commit("x=1", "x=2", "x=3", "x=4", "x=5", "x=6")
	c.RunFor(time.Second)
	c.Restart(behind)
	c.CrashInSave(behind)
	c.RunUntil(func() bool { return !behind.Running() })
	c.Restart(behind)
	require.Zero(t, snapshotIndex(behind))
	c.WaitAllApplied("x=0", "x=1", "x=2", "x=3", "x=4", "x=5", "x=6")
}

// Clients write and read while leaders crash and messages get lost. Servers fall behind, and
// catch up with snapshots.
func TestChaosWithSnapshots(t *testing.T) {
	rafttest.EachSeed(t, 20, func(t *testing.T) {
		installed := 0
		c := rafttest.NewKV(t, 3, func(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (part6.Service, rafttest.Effects) {
			s, effects := part6.NewService(id, peerIDs, disk)
			s.Watch(func(out raft.Effects) {
				if len(out.Commit) > 0 && out.Commit[0].Kind == raft.EntrySnapshot {
					installed++
				}
			})
			return s, effects
		})
		w := newClients(c)
		dead := c.CrashLeader()
		w.work(time.Second)
		c.Restart(dead)
		c.StartChaos(4 * time.Second)
		w.work(4 * time.Second)
		w.check(t)
		require.Positive(t, installed)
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

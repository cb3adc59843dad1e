package part4_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	"raftkv/rafttest"
	"raftkv/rafttest/part4"
)

// Stories in virtual time, see package rafttest.

// TestMain runs the simplest tests first, and stops at the first failure.
func TestMain(m *testing.M) { parttest.Main(m) }

// Each kind of request gets the right answer, also if several clients ask at once.
func TestWithoutFaults(t *testing.T) {
	rafttest.NewKV(t, 3, rafttest.Strict(part4.NewService)).RunWithoutFaults()
}

// Clients append and read while servers crash and messages get lost. No write is lost, but a retry
// can be executed again. Each seed draws its own kinds of faults, and its own sizes.
func TestSwarm(t *testing.T) {
	rafttest.EachSeed(t, 12, func(t *testing.T) {
		rafttest.NewKV(t, 3, rafttest.Strict(part4.NewService)).Swarm(rafttest.SwarmOptions{AtLeastOnce: true})
	})
}

// The answer to client A gets lost, so A asks again. Part 4 carries out the command twice.
func TestAnswerLostWithTheLeader(t *testing.T) {
	c := rafttest.NewKV(t, 3, part4.NewService)
	c.WaitForLeader()
	a := c.Client()
	a.Put("x", "foo")
	call := a.StartAppend("x", "bar")
	c.RunUntil(call.Committed) // in the log of a majority, the answer not yet sent
	c.CrashLeader()
	call.Wait()                                      // retried at the new leader
	require.Equal(t, "foobarbar", c.Read("x"))       // part 5: foobar
	require.ErrorContains(t, c.Linearizable(), "x:") // no order of the calls explains that
}

func TestLateRetryUndoesANewerWrite(t *testing.T) {
	c := rafttest.NewKV(t, 3, part4.NewService)
	a, b := c.Client(), c.Client()
	c.LoseAnswersTo(a)
	late := a.StartPut("foo", "1")
	c.RunUntil(late.Committed)
	b.Put("foo", "2")
	require.Equal(t, "2", c.Read("foo"))
	c.HearAgain(a)
	late.Wait()
	require.Equal(t, "1", c.Read("foo")) // part 5: 2
	require.ErrorContains(t, c.Linearizable(), "foo:")
}

func TestPowerCut(t *testing.T) {
	c := rafttest.NewKV(t, 3, part4.NewService)
	a := c.Client()
	a.Append("x", "foo")
	a.Append("x", "bar")
	for _, s := range c.Servers() {
		c.Crash(s)
	}
	for _, s := range c.Servers() {
		c.Restart(s)
	}
	c.Expect("x", "foobar") // the servers apply their logs again
}

func TestCutOffLeaderTakesACommand(t *testing.T) {
	c := rafttest.NewKV(t, 3, part4.NewService)
	a := c.Client()
	a.Put("x", "1") // now A knows who leads
	old := c.WaitForLeader()
	c.Isolate(old)
	call := a.StartPut("x", "2") // the old leader cannot commit it
	require.NotEqual(t, old, c.WaitForLeader())
	require.False(t, call.Done())
	c.Heal() // the old leader learns that its entry was replaced
	call.Wait()
	c.Expect("x", "2")
}

func TestReadFromACutOffLeader(t *testing.T) {
	c := rafttest.NewKV(t, 3, part4.NewService)
	a, b := c.Client(), c.Client()
	a.Put("x", "old")
	c.Isolate(c.WaitForLeader())
	b.Put("x", "new")
	require.Equal(t, "new", a.Get("x")) // a get is an entry too, and the old leader cannot commit it
	c.Heal()
	c.Expect("x", "new")
}

// Each word with an answer is in x. Some words can be there twice.
func TestChaosNothingIsLost(t *testing.T) {
	rafttest.EachSeed(t, 20, func(t *testing.T) {
		c := rafttest.NewKV(t, 3, part4.NewService)
		told, words := chaos(c)
		require.Subset(t, words, told)
		c.WaitDataEqual()
	})
}

// With this seed a word is written twice.
func TestChaosWritesTwice(t *testing.T) {
	told, words := chaos(rafttest.NewKVSeed(t, 13, 3, part4.NewService))
	require.Greater(t, len(words), len(told), "%v", words)
}

// chaos lets three clients append words to x while servers crash and messages get
// lost. It returns the words that the clients have written, and those in x.
func chaos(c *rafttest.KV) (told, words []string) {
	clients := []*rafttest.Client{c.Client(), c.Client(), c.Client()}
	c.StartChaos(4 * time.Second)
	for i := range 10 {
		var calls []*rafttest.Call
		for n, a := range clients {
			word := fmt.Sprintf("%c%d", 'A'+n, i)
			told = append(told, word)
			calls = append(calls, a.StartAppend("x", word+" "))
		}
		for _, call := range calls {
			call.Wait()
		}
		c.RunFor(200 * time.Millisecond)
	}
	c.RunFor(4 * time.Second)
	return told, strings.Fields(c.Read("x"))
}

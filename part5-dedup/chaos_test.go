package part5_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	"raftkv/rafttest"
	"raftkv/rafttest/part5"
)

// Stories in virtual time, see package rafttest.

// TestMain runs the simplest tests first, and stops at the first failure.
func TestMain(m *testing.M) { parttest.Main(m) }

// Each kind of request gets the right answer, also if several clients ask at once.
func TestWithoutFaults(t *testing.T) {
	rafttest.NewKV(t, 3, rafttest.Strict(part5.NewService)).RunWithoutFaults()
}

// Clients write and read while servers crash and messages get lost. Each write is executed once,
// and one order of the calls explains all answers. Each seed draws its own kinds of faults, and
// its own sizes.
func TestSwarm(t *testing.T) {
	rafttest.EachSeed(t, 12, func(t *testing.T) {
		rafttest.NewKV(t, 3, rafttest.Strict(part5.NewService)).Swarm(rafttest.SwarmOptions{})
	})
}

func TestAnswerLostWithTheLeader(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	c.WaitForLeader()
	a := c.Client()
	a.Put("x", "foo")
	call := a.StartAppend("x", "bar")
	c.RunUntil(call.Committed) // in the log of a majority, the answer not yet sent
	c.CrashLeader()
	call.Wait()             // retried, same ClientID and RequestID, new leader
	c.Expect("x", "foobar") // part 4: foobarbar
}

func TestLateRetryDoesNotUndoANewerWrite(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	a, b := c.Client(), c.Client()
	c.LoseAnswersTo(a)
	late := a.StartPut("foo", "1")
	c.RunUntil(late.Committed)
	b.Put("foo", "2")
	c.HearAgain(a)
	late.Wait()
	c.Expect("foo", "2") // part 4: 1
}

// A request is slow, so its client sends it again, and goes on with the next request. Then the first
// copy arrives. Its RequestID is not equal to the client's highest one, but it is a duplicate.
func TestOldCopyArrivesAfterTheNextRequest(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	a := c.Client()
	a.AskFirst(c.WaitForLeader())
	call, late := a.StartAppend("x", "foo"), c.Now()+time.Second
	for _, w := range c.Waiting() {
		if w.Kind == "request" {
			c.DelayMessage(w.Number, time.Second)
		}
	}
	call.Wait()
	a.Append("x", "bar")
	c.RunUntil(func() bool { return c.Now() > late+rafttest.MaxDelay })
	c.Expect("x", "foobar")
}

// Each server builds lastRequestIDPerClient from the log, so the map comes back with
// the log.
func TestDuplicateAfterAPowerCut(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	a := c.Client()
	a.Put("x", "only ")
	c.LoseAnswersTo(a)
	call := a.StartAppend("x", "once")
	c.RunUntil(call.Committed)
	for _, s := range c.Servers() {
		c.Crash(s)
	}
	c.HearAgain(a)
	for _, s := range c.Servers() {
		c.Restart(s)
	}
	if before := call.Wait(); !call.Duplicate() { // a service can also repeat its first result
		require.Equal(t, "only ", before)
	}
	c.Expect("x", "only once")
}

func TestEveryLeaderCrashes(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	a := c.Client()
	want := ""
	for i := range 10 {
		word := fmt.Sprint(i, " ")
		want += word
		call := a.StartAppend("x", word)
		c.RunUntil(call.Committed)
		dead := c.CrashLeader()
		call.Wait()
		c.Restart(dead)
	}
	c.Expect("x", want)
}

func TestTwoClientsCountForThemselves(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	a, b := c.Client(), c.Client()
	for range 5 {
		one, two := a.StartAppend("x", "a"), b.StartAppend("y", "b") // both have the same RequestID
		one.Wait()
		two.Wait()
	}
	c.Expect("x", "aaaaa")
	c.Expect("y", "bbbbb")
}

func TestCutOffLeaderTakesACommand(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	a := c.Client()
	a.Put("x", "1") // now A knows who leads
	old := c.WaitForLeader()
	c.Isolate(old)
	call := a.StartAppend("x", "2") // the old leader cannot commit it
	require.NotEqual(t, old, c.WaitForLeader())
	require.False(t, call.Done())
	c.Heal() // the old leader learns that its entry was replaced
	call.Wait()
	c.Expect("x", "12")
	require.False(t, call.Duplicate()) // the entry in the old leader's log was never carried out
}

// Three clients append words to x while servers crash and messages get lost. Each
// word is there once, and Expect finds an order that explains all answers.
func TestChaosExactlyOnce(t *testing.T) {
	rafttest.EachSeed(t, 20, func(t *testing.T) {
		c := rafttest.NewKV(t, 3, part5.NewService)
		clients := []*rafttest.Client{c.Client(), c.Client(), c.Client()}
		c.StartChaos(4 * time.Second)
		var told []string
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
		value := c.Read("x")
		require.ElementsMatch(t, told, strings.Fields(value))
		c.Expect("x", value)
	})
}

// Three clients append while the leader crashes five times. No append may be lost or repeated.
func TestLeaderCrashesFiveTimes(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	for _, letter := range []string{"a", "b", "c"} {
		c.Go(func() {
			client := c.Client()
			for range 30 {
				client.Append("x", letter)
			}
		})
	}
	for range 5 {
		old := c.CrashLeader()
		c.WaitForLeader()
		c.Restart(old)
		c.RunFor(200 * time.Millisecond)
	}
	c.Wait()
	require.Len(t, c.Read("x"), 90, "each append must be carried out once")
	require.NoError(t, c.Linearizable())
}

package part5_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part5"
)

// The tests that part 5 of the posts adds, under their own names and in their order.

func TestBasicAppendSameClient(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	a := c.Client()
	appendTo(t, c, a, a)
}

func TestBasicAppendDifferentClients(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	appendTo(t, c, c.Client(), c.Client())
}

func appendTo(t *testing.T, c *rafttest.KV, a, b *rafttest.Client) {
	a.Put("foo", "bar")
	require.Equal(t, "bar", b.Append("foo", "baz"))
	require.Equal(t, "", b.Append("mix", "match")) // a new key
	c.Expect("foo", "barbaz")
	c.Expect("mix", "match")
}

func TestAppendDifferentLeaders(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	c.Client().Append("foo", "bar")
	old := c.CrashLeader()
	c.Client().Append("foo", "baz")
	c.Restart(old)
	c.Expect("foo", "barbaz")
}

func TestAppendLinearizableAfterDelay(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	a := c.Client()
	a.Put("foo", "bar")
	a.Append("foo", "baz")
	c.LoseAnswersTo(a) // for a client that asks again, late and lost are the same
	mira := a.StartAppend("foo", "mira")
	c.RunFor(300 * time.Millisecond)
	c.HearAgain(a)
	if before := mira.Wait(); !mira.Duplicate() { // a service can also repeat its first result
		require.Equal(t, "barbaz", before)
	}
	c.Expect("foo", "barbazmira")
}

func TestAppendLinearizableAfterCrash(t *testing.T) {
	c := rafttest.NewKV(t, 3, part5.NewService)
	a := c.Client()
	a.Append("foo", "bar")
	mira := a.StartAppend("foo", "mira")
	c.RunUntil(mira.Committed) // the answer has not left
	c.CrashLeader()
	mira.Wait()
	c.Expect("foo", "barmira")
}

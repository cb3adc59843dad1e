package rafttest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part4"
	"raftkv/rafttest/part5"
)

// appendDoubled appends "a" to x with a request that the network doubles.
func appendDoubled(t *testing.T, c *rafttest.KV) {
	a := c.Client()
	a.AskFirst(c.WaitForLeader())
	call := a.StartAppend("x", "a")
	waiting := c.Waiting()
	request := waiting[slices.IndexFunc(waiting, func(w rafttest.Waiting) bool { return w.Kind == "request" })]
	require.True(t, c.DoubleMessage(request.Number))
	call.Wait()
	c.RunFor(time.Second)
}

func TestADoubledRequestDoesNotFailACorrectStore(t *testing.T) {
	rafttest.EachSeed(t, 10, func(t *testing.T) {
		c := rafttest.NewKV(t, 3, rafttest.Strict(part5.NewService))
		appendDoubled(t, c)
		c.Expect("x", "a")
	})
}

func TestADoubledRequestIsExecutedTwiceWithoutDeduplication(t *testing.T) {
	failure := failureInWholeTest(t, func(inner rafttest.TB) {
		c := rafttest.NewKV(inner, 3, rafttest.Strict(part4.NewService))
		appendDoubled(t, c)
		c.Expect("x", "a")
	})
	require.Contains(t, failure, "request 1 of client A (append x a) was executed twice")
}

func TestAWrongWriteIsToldFromAMissingOne(t *testing.T) {
	for _, test := range []struct{ op, stored, says string }{
		{"append", "", "Exactly once: request 2 of client A (append x bar) was never executed"},
		{"append", "rab", "Results: request 2 of client A (append x bar) was executed incorrectly"},
		{"put", "rab", "Results: request 2 of client A (put x bar) was executed incorrectly"},
	} {
		failure := failureInWholeTest(t, func(t rafttest.TB) {
			c := rafttest.NewKV(t, 3, rewriting(func(r *rafttest.Request) {
				if r.Value == "bar" {
					r.Value = test.stored
				}
			}))
			a := c.Client()
			a.Put("x", "foo")
			a.Start(rafttest.Request{Op: test.op, Key: "x", Value: "bar"}).Wait()
			c.Expect("x", map[string]string{"append": "foobar", "put": "bar"}[test.op])
		})
		require.Contains(t, failure, test.says)
	}
}

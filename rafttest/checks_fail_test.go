package rafttest_test

import (
	"maps"
	"reflect"
	"regexp"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	election "raftkv/part1-election"
	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part1"
	"raftkv/rafttest/part4"
	"raftkv/rafttest/part5"
)

// A check that cannot fail proves nothing. These tests give each checking method its most typical bug.

// typicalBugs has a test for each checking method. It runs on the bug, or on correct code.
var typicalBugs = map[string]struct {
	test func(t rafttest.TB, buggy bool)
	says string
}{
	"CheckSingleLeader": {says: "no single leader", test: func(t rafttest.TB, buggy bool) {
		c := rafttest.New(t, 3, electionBugs{neverStepsDown: buggy}.start)
		c.Isolate(c.WaitForLeader())
		c.WaitForLeader()
		c.Heal()
		c.CheckSingleLeader()
	}},
	"CheckNoLeader": {says: "has not heard from a majority", test: func(t rafttest.TB, buggy bool) {
		twoOfFive(t, electionBugs{countsVotesTwice: buggy}).CheckNoLeader()
	}},
	"Expect": {says: `x is "aa" and not "a"`, test: func(t rafttest.TB, buggy bool) {
		c := storeOf(t, buggy, part4.NewService) // it executes a retry again
		call := c.Client().StartAppend("x", "a")
		c.RunUntil(call.Committed)
		c.CrashLeader()
		call.Wait()
		c.Expect("x", "a")
	}},
	"RunWithoutFaults": {says: `"cas x 2 4", and the answer is OK, found "3"`, test: func(t rafttest.TB, buggy bool) {
		storeOf(t, buggy, rewriting(func(r *rafttest.Request) {
			if r.Op == "cas" { // it swaps without comparing
				r.Op = "put"
			}
		})).RunWithoutFaults()
	}},
	"Linearizable": {says: "not linearizable: key x", test: func(t rafttest.TB, buggy bool) {
		c := storeOf(t, buggy, newHasty) // a deposed leader answers a read
		a := c.Client()
		a.Put("x", "old")
		c.Isolate(c.WaitForLeader())
		c.Client().Put("x", "new")
		a.Get("x")
		if err := c.Linearizable(); err != nil {
			t.Fatalf("%v", err)
		}
	}},
}

func TestEveryCheckHasATypicalBug(t *testing.T) {
	checks := regexp.MustCompile(`^(Check|Expect)|^(Linearizable|RunWithoutFaults)$`)
	found := map[string]bool{}
	for _, receiver := range []reflect.Type{reflect.TypeFor[*rafttest.Cluster](), reflect.TypeFor[*rafttest.KV]()} {
		for method := range receiver.Methods() {
			if checks.MatchString(method.Name) {
				found[method.Name] = true
			}
		}
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(found)), slices.Collect(maps.Keys(typicalBugs)))
}

func TestEveryCheckFailsWithItsTypicalBug(t *testing.T) {
	for method, bug := range typicalBugs {
		t.Run(method, func(t *testing.T) {
			for seed := 1; seed <= 5; seed++ {
				require.Empty(t, failureOf(seed, func(t rafttest.TB) { bug.test(t, false) }), "seed %d", seed)
				var stack string
				failure := failureOf(seed, func(t rafttest.TB) { bug.test(stackKeeper{t, &stack}, true) })
				require.Contains(t, failure, bug.says, "seed %d", seed)
				require.NotContains(t, stack, "(*Cluster).step(", "a check after a step has fired first")
				if method != "Linearizable" { // it returns an error instead of failing the test
					require.Contains(t, stack, ")."+method+"(", "another method has failed first")
				}
			}
		})
	}
}

// stackKeeper is a TB that notes which calls have led to its failure.
type stackKeeper struct {
	rafttest.TB
	stack *string
}

func (k stackKeeper) Fatalf(format string, args ...any) {
	*k.stack = string(debug.Stack())
	k.TB.Fatalf(format, args...)
}

// electionBugs chooses the bugs of a miselecting server.
type electionBugs struct{ neverStepsDown, countsVotesTwice bool }

// miselecting is part 1 with bugs.
type miselecting struct {
	part1.Node
	bugs  electionBugs
	peers []election.ServerID
}

func (b electionBugs) start(id election.ServerID, peers []election.ServerID, disk *struct{}) (miselecting, rafttest.Effects) {
	n, effects := part1.NewNode(id, peers, disk)
	return miselecting{n, b, peers}, effects
}

func (n miselecting) Receive(body any) rafttest.Effects {
	m := body.(election.Message)
	if n.bugs.neverStepsDown && n.Status().State == "leader" {
		return rafttest.Effects{}
	}
	if reply, ok := m.Body.(election.RequestVoteReply); ok && reply.VoteGranted && n.bugs.countsVotesTwice {
		again := m
		again.From = n.peers[len(n.peers)-1]
		n.Node.Receive(again) // two of five votes have no effects yet
	}
	return n.Node.Receive(m)
}

// twoOfFive returns a new cluster of five servers, of which only the first two are running.
func twoOfFive(t rafttest.TB, bugs electionBugs) *rafttest.Cluster {
	c := rafttest.New(t, 5, bugs.start)
	for _, s := range c.Servers()[2:] {
		c.Crash(s)
	}
	return c
}

// storeOf starts three servers of the store that has a bug, or of part 5.
func storeOf[S rafttest.Service](t rafttest.TB, buggy bool, withBug rafttest.Start[raft.ServerID, raft.MapStorage, S]) *rafttest.KV {
	if buggy {
		return rafttest.NewKV(t, 3, withBug)
	}
	return rafttest.NewKV(t, 3, part5.NewService)
}

// rewriter is part 5, but changes each request before it executes it.
type rewriter struct {
	part5.Service
	change func(*rafttest.Request)
}

func rewriting(change func(*rafttest.Request)) rafttest.Start[raft.ServerID, raft.MapStorage, rewriter] {
	return func(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage) (rewriter, rafttest.Effects) {
		s, effects := part5.NewService(id, peers, disk)
		return rewriter{s, change}, effects
	}
}

func (s rewriter) Call(r rafttest.Request) (func() (rafttest.Answer, bool), rafttest.Effects) {
	s.change(&r)
	return s.Service.Call(r)
}

//go:build long

package rafttest_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"raftkv/rafttest"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part5"
	"raftkv/rafttest/part8"
)

// This test calls every method that waits or judges, in every situation, on correct code. The method must either
// succeed, or name what the test has put in its way.
func TestNoMethodBlamesCorrectCode(t *testing.T) {
	for _, method := range methods {
		for _, situation := range situations {
			t.Run(method.name+"/"+situation.name, func(t *testing.T) {
				for seed := uint64(1); seed <= 3; seed++ {
					failure := failureInWholeTest(t, func(t rafttest.TB) {
						w := newWorld(t, seed, method.part)
						situation.begin(w)
						method.call(w)
						w.stop = !w.forget
					})
					if says, fails := method.fails[situation.name]; fails {
						assert.Regexp(t, "^.*"+says, failure, "seed %d", seed)
					} else {
						assert.Empty(t, failure, "seed %d", seed)
					}
				}
			})
		}
	}
}

// world is a cluster in which every server has applied one write.
type world struct {
	*rafttest.Cluster
	kv          *rafttest.KV // nil in part 3
	t           rafttest.TB
	firstLeader *rafttest.Server
	stop        bool // tells the writer to return
	forget      bool // the test ends without stopping the writer
}

func newWorld(t rafttest.TB, seed uint64, part int) *world {
	w := &world{t: t}
	switch part {
	case 3:
		w.Cluster = rafttest.NewSeed(w.t, seed, 3, part3.NewNode)
		w.Commit("a")
	case 5:
		w.kv = rafttest.NewKVSeed(w.t, seed, 3, part5.NewService)
	case 8:
		w.kv = rafttest.NewKVSeed(w.t, seed, 3, part8.NewService)
	}
	if w.kv != nil {
		w.Cluster = w.kv.Cluster
		w.kv.Client().Put("kept", "1")
	}
	w.WaitAllEqual()
	w.firstLeader = w.Leader()
	return w
}

func (w *world) follower() *rafttest.Server { return w.Others(w.firstLeader)[0] }

func (w *world) must(ok bool) {
	if !ok {
		w.t.Fatalf("the method has returned with a wrong result")
	}
}

const endless = -1

// write starts a writer with a key of its own, and lets it make its first calls.
func (w *world) write(calls int, pause time.Duration) {
	put := func(value string) { w.Commit("other" + value) }
	if w.kv != nil {
		client := w.kv.Client()
		put = func(value string) { client.Put("other", value) }
	}
	w.Go(func() {
		for i := 0; i != calls && !w.stop; i++ {
			put(fmt.Sprint(i))
			if pause > 0 {
				w.RunFor(pause)
			}
		}
	})
	w.RunFor(100*time.Millisecond + pause)
}

var situations = []struct {
	name  string
	begin func(*world)
}{
	{"quiet", func(w *world) {}},
	{"writer", func(w *world) { w.write(endless, 0) }},
	{"150 writes", func(w *world) { w.write(150, 0) }},
	{"slow writer", func(w *world) { w.write(endless, 100*time.Millisecond) }},
	{"follower cut", func(w *world) { w.Isolate(w.follower()) }},
	{"leader cut", func(w *world) { w.Isolate(w.WaitForLeader()) }},
	{"all cut", func(w *world) { w.Isolate(w.Servers()...) }},
	{"just healed", func(w *world) {
		w.Isolate(w.follower())
		w.RunFor(time.Second)
		w.Heal()
	}},
	{"follower down", func(w *world) { w.Crash(w.follower()) }},
	{"leader down", func(w *world) { w.CrashLeader() }},
	{"writer, leader down", func(w *world) {
		w.write(endless, 0)
		w.CrashLeader()
	}},
	{"two down", func(w *world) {
		w.CrashLeader()
		w.CrashLeader()
	}},
}

// failures has the situations in which a method must fail, each with a pattern that begins in the failure's first line.
type failures map[string]string

func (f failures) and(says string, names ...string) failures {
	f = maps.Clone(f)
	for _, name := range names {
		f[name] = says
	}
	return f
}

const (
	partitioned = "is partitioned"
	startedByGo = "a function started by Go"
	down        = `\n\tgot: .*: down`
)

var (
	withWriter = []string{"writer", "150 writes", "slow writer", "writer, leader down"}
	withLeader = append([]string{"quiet", "follower cut", "leader cut", "just healed", "follower down", "leader down"}, withWriter...)

	needsLeader   = failures{"all cut": partitioned, "two down": down}
	needsEveryone = needsLeader.and(partitioned, "follower cut", "leader cut")
)

var methods = []struct {
	name  string
	part  int
	fails failures
	call  func(*world)
}{
	{"WaitForLeader", 5, needsLeader, func(w *world) { w.must(w.WaitForLeader() != nil) }},
	{"CheckSingleLeader", 5, needsLeader.and("is cut off from it", "leader cut"), func(w *world) { w.must(w.CheckSingleLeader() != nil) }},
	{"CheckNoLeader", 5, failures{}.and("no server should lead", withLeader...), func(w *world) { w.CheckNoLeader() }},
	{"CrashLeader", 5, needsLeader, func(w *world) { w.Restart(w.CrashLeader()) }},
	{"RestartAll", 5, nil, func(w *world) { w.RestartAll() }},
	{"Step", 5, nil, func(w *world) { w.must(w.Step()) }},
	{"RunFor", 5, nil, func(w *world) {
		end := w.Now() + time.Second
		w.RunFor(time.Second)
		w.must(w.Now() == end)
	}},
	{"RunUntil", 5, nil, func(w *world) {
		end := w.Now() + time.Second
		w.RunUntil(func() bool { return w.Now() > end })
	}},
	{"WaitQuiet", 5, nil, func(w *world) { w.WaitQuiet() }},
	{"Chaos", 5, nil, func(w *world) {
		w.Chaos(2 * time.Second)
		w.must(w.kv.Read("kept") == "1")
	}},
	{"Chaos in Go", 5, nil, func(w *world) {
		done := false
		w.Go(func() { w.Chaos(2 * time.Second); done = true })
		w.RunUntil(func() bool { return done })
		w.must(len(w.Running()) == 3 && len(w.Cuts()) == 0)
	}},
	{"StartChaos", 5, nil, func(w *world) {
		w.StartChaos(2 * time.Second)
		w.must(w.kv.Read("kept") == "1")
	}},
	{"Submit", 3, needsLeader, func(w *world) { w.must(!w.Submit("b").Refused()) }},
	{"WaitCommitted", 3, needsLeader, func(w *world) { w.Submit("b").WaitCommitted() }},
	{"Commit", 3, needsLeader, func(w *world) { w.Commit("b") }},
	{"Commit on a KV", 5, needsLeader.and("is not a command", withLeader...), func(w *world) { w.Commit("b") }},
	{"WaitApplied", 3, failures{}.and(startedByGo, withWriter...), func(w *world) { w.WaitApplied(w.Running()[0], "a") }},
	{"WaitAllApplied", 3, needsEveryone.and(startedByGo, withWriter...), func(w *world) {
		w.Submit("b")
		w.WaitAllApplied("a", "b")
	}},
	{"WaitAllEqual", 3, needsEveryone, func(w *world) {
		w.Commit("b")
		w.WaitAllEqual()
	}},
	{"ChangeConfiguration", 8, needsEveryone.and(down, "follower down", "leader down", "writer, leader down"), func(w *world) {
		w.ChangeConfiguration(w.firstLeader.ID(), w.follower().ID())
	}},
	{"Put Append CAS Get", 5, needsLeader, func(w *world) {
		a := w.kv.Client()
		a.Put("z", "1")
		a.Append("z", "2")
		a.CAS("z", "12", "3")
		w.must(a.Get("z") == "3")
	}},
	{"Read", 5, needsLeader, func(w *world) { w.must(w.kv.Read("kept") == "1") }},
	{"Linearizable", 5, nil, func(w *world) { w.must(w.kv.Linearizable() == nil) }},
	{"Expect", 5, needsEveryone, func(w *world) { w.kv.Expect("kept", "1") }},
	{"WaitDataEqual", 5, needsLeader.and(partitioned, "leader cut"), func(w *world) { w.must(w.kv.WaitDataEqual()["kept"] == "1") }},
	{"RunWithoutFaults", 5, needsEveryone, func(w *world) { w.kv.RunWithoutFaults() }},
	{"Swarm", 5, needsLeader, func(w *world) { w.kv.Swarm(rafttest.SwarmOptions{}) }},
	{"Wait", 5, nil, func(w *world) {
		w.stop = true
		w.Wait()
	}},
	{"clean-up", 5, failures{}.and(startedByGo, "writer", "slow writer", "writer, leader down"), func(w *world) { w.forget = true }},
}

package rafttest

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// Conformance tests a Raft with all [Stories] that fit: those with commands if it has a log,
// those with crashes if it has a disk. Each story runs with ten seeds.
//
//	func TestMyRaft(t *testing.T) { rafttest.Conformance(t, newNode) }
//
// The type that start returns decides whether the Raft has a log. If that type is the interface [Node] although
// the servers are [LogNode]s, Conformance leaves out the stories with commands, and prints a note.
//
// Some stories steer the servers to a rare situation. A correct Raft can avoid it, so if no seed
// reaches the situation, Conformance prints a note and does not fail. It does the same if a cluster
// of one server does not work, unless start is [Strict].
//
// A real sleep lasts a little longer than asked, but in virtual time it ends exactly on time. If your Raft
// sleeps until a deadline and then asks time.Now().After(deadline), it never starts an election here. Ask
// !time.Now().Before(deadline) instead, or sleep a nanosecond longer.
//
// For longer tests, add -rafttest.seeds=1000.
func Conformance[T interface {
	TB
	Run(name string, f func(T)) bool
}, ID ~uint64, D any, N Node](t T, start Start[ID, D, N]) {
	hasLog, hasDisk := reflect.TypeFor[N]().Implements(reflect.TypeFor[LogNode]()), saves[D]()
	passed := map[string]bool{"": true}
	serversHaveLog := false
	for _, s := range Stories {
		if s.NeedsLog && !hasLog || s.NeedsDisk && !hasDisk {
			continue
		}
		if !passed[s.After] {
			t.Logf("%s has not run, because %s has failed", s.Name, s.After)
			continue
		}
		passed[s.Name] = t.Run(s.Name, func(t T) {
			seeds, reached := 0, map[string]int{}
			EachSeed(t, 10, func(t T) {
				situations := map[string]bool{}
				s.Play(func(n int) *Cluster {
					c := New(t, n, start)
					c.situations = situations
					if _, ok := c.servers[0].Node().(LogNode); ok {
						serversHaveLog = true
					}
					return c
				})
				seeds++
				for situation, ok := range situations {
					count := reached[situation]
					if ok {
						count++
					}
					reached[situation] = count
				}
			})
			for _, situation := range slices.Sorted(maps.Keys(reached)) {
				reportReached(t, situation, reached[situation], seeds)
			}
		})
	}
	if serversHaveLog && !hasLog {
		t.Helper()
		printNote(t, fmt.Sprintf("the stories with commands have not run, because the constructor returns %v, which has no log. "+
			"Make it return your own type, or rafttest.LogNode", reflect.TypeFor[N]()))
	}
}

// reportReached says how many of the seeds that have passed have reached a situation. Without -v, it
// prints only that none has.
func reportReached(t TB, situation string, reached, seeds int) {
	t.Helper()
	text := fmt.Sprintf("%d of %d seeds reach this situation: %s", reached, seeds, situation)
	if test, ok := t.(finishingTB); ok && reached == 0 && !test.Failed() {
		say(test, "note: "+text+". So the story has not tested it")
	} else if !ok || !test.Failed() {
		t.Logf("%s", text)
	}
}

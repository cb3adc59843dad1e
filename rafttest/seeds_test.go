package rafttest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part1"
)

// Run lets an innerTest have subtests. It adds their output to its own.
func (t *innerTest) Run(name string, test func(*innerTest)) bool {
	t.output += outputOf(t.name+"/"+name, false, func(sub rafttest.TB) { test(sub.(*innerTest)) })
	return true
}

// notesOf runs a passing test, and returns the notes that it has printed.
func notesOf(t *testing.T, test func(*innerTest)) (notes []string) {
	setFlag(t, "test.v", "true")
	outer := &innerTest{name: t.Name()}
	outer.Run("inner", test)
	for line := range strings.Lines(outer.output) {
		if strings.HasPrefix(line, "note: ") {
			notes = append(notes, line)
		}
	}
	return notes
}

// firstElection returns the steps of a cluster's first election, which differ from seed to seed.
func firstElection(c *rafttest.Cluster) string {
	c.WaitForLeader()
	return fmt.Sprint(c.Trace(40))
}

func TestEveryEachSeedOfATestRunsItsOwnSeeds(t *testing.T) {
	var want []string
	for seed := range uint64(3) {
		want = append(want, firstElection(rafttest.NewSeed(t, seed+1, 3, part1.NewNode)))
	}
	require.NotEqual(t, want[0], want[1])
	for call := range 3 {
		var got []string
		rafttest.EachSeed(t, len(want), func(t *testing.T) {
			got = append(got, firstElection(rafttest.New(t, 3, part1.NewNode)))
		})
		require.Equal(t, want, got, "call %d of EachSeed", call+1)
	}
}

func TestClusterWithTheOuterTKeepsSeed1AndGetsANote(t *testing.T) {
	want := firstElection(rafttest.NewSeed(t, 1, 3, part1.NewNode))
	notes := notesOf(t, func(outer *innerTest) {
		rafttest.EachSeed(outer, 3, func(*innerTest) {
			require.Equal(t, want, firstElection(rafttest.New(outer, 3, part1.NewNode)))
		})
	})
	require.Len(t, notes, 1)
	require.Contains(t, notes[0], "a cluster inside EachSeed was started with the outer t")
}

func TestClusterWithTheTOfAnEnclosingTestGetsANote(t *testing.T) {
	notes := notesOf(t, func(outer *innerTest) {
		outer.Run("three servers", func(middle *innerTest) {
			rafttest.EachSeed(middle, 3, func(*innerTest) { rafttest.New(outer, 3, part1.NewNode) })
		})
	})
	require.Len(t, notes, 1)
}

func TestEachSeedPrintsNoNoteIfNoSeedIsLost(t *testing.T) {
	start := func(t *innerTest) { rafttest.New(t, 3, part1.NewNode) }
	for name, test := range map[string]func(outer *innerTest){
		"the subtest's t": func(outer *innerTest) { rafttest.EachSeed(outer, 3, start) },
		"a cluster before EachSeed": func(outer *innerTest) {
			start(outer)
			rafttest.EachSeed(outer, 3, start)
		},
		"only seed 1": func(outer *innerTest) {
			rafttest.EachSeed(outer, 1, func(*innerTest) { start(outer) })
		},
		"its own seeds": func(outer *innerTest) {
			seed := uint64(0)
			rafttest.EachSeed(outer, 3, func(*innerTest) {
				seed++
				rafttest.NewSeed(outer, seed, 3, part1.NewNode)
			})
		},
		"nested calls": func(outer *innerTest) {
			rafttest.EachSeed(outer, 2, func(middle *innerTest) {
				rafttest.EachSeed(middle, 2, func(*innerTest) { start(middle) })
			})
		},
	} {
		require.Empty(t, notesOf(t, test), name)
	}
}

package rafttest_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part1"
	"raftkv/rafttest/part2"
)

// asNode returns a constructor that hides the type of its servers behind the interface Node.
func asNode[ID ~uint64, D any, N rafttest.Node](start rafttest.Start[ID, D, N]) rafttest.Start[ID, D, rafttest.Node] {
	return func(id ID, peers []ID, disk *D) (rafttest.Node, rafttest.Effects) { return start(id, peers, disk) }
}

func TestConformanceSaysIfTheConstructorHidesTheLog(t *testing.T) {
	const note = "the stories with commands have not run, because the constructor returns rafttest.Node"
	setFlag(t, "rafttest.seeds", "1")
	notes := func(test func(*innerTest)) string { return strings.Join(notesOf(t, test), "") }

	hidden := notes(func(t *innerTest) { rafttest.Conformance(t, asNode(part2.NewNode)) })
	require.Equal(t, 1, strings.Count(hidden, note), hidden)
	require.NotContains(t, notes(func(t *innerTest) { rafttest.Conformance(t, asNode(part1.NewNode)) }), "with commands", "no log")
	require.NotContains(t, notes(func(t *innerTest) { rafttest.Conformance(t, part2.NewNode) }), "with commands", "its own type")
}

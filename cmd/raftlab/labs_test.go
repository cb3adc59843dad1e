package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

// Each check has three hints.
func TestHints(t *testing.T) {
	for level, want := range map[string]string{"1": "Nothing happens by itself", "2": "ElectionTimeout calls startElection", "3": "Write startElection"} {
		out, err := lab(t, "hint", "alone/1", "--part", "part1", "--level", level)
		require.NoError(t, err)
		require.Contains(t, out, want)
	}
}

// A wrong name after --only is an error that says which name is wrong.
func TestOnlyWithAWrongName(t *testing.T) {
	_, err := lab(t, "check", "--part", "part1", "--only", "election/9", t.TempDir())
	require.ErrorContains(t, err, `no check "election/9"`)

	class := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(class, "ada"), 0o755))
	_, err = lab(t, "grade", "--part", "part1", "--only", "eda", class)
	require.ErrorContains(t, err, `no submission from "eda"`)
}

// A failed check and its hint lead to the carried function that must change.
func TestCarriedCodeIsPointedAt(t *testing.T) {
	old, next := filepath.Join(t.TempDir(), "old"), filepath.Join(t.TempDir(), "next")
	_, err := lab(t, "skeleton", "part2", "--out", old)
	require.NoError(t, err)
	out, err := lab(t, "skeleton", "part3", "--from", old, "--out", next)
	require.NoError(t, err)
	require.Contains(t, out, "`startElection` is still a hole from an earlier lab.")
	l, err := labOf(next, "")
	require.NoError(t, err)

	var todos strings.Builder
	f := checkFlags{named: next}
	v := labs.Verdict{Checks: []labs.Result{{ID: "restart/1", Status: labs.Fail}, {ID: "save/1", Status: labs.Fail}}}
	require.NoError(t, f.print(&todos, f.report(l, next, v)))
	require.Regexp(t, `TODO +NewConsensusModule, .*raft.go:\d+\n +What does a restarted server remember`, todos.String())
	require.Regexp(t, `(?s)save/1.*TODO +Step`, todos.String())
	out, err = lab(t, "hint", "restart/1", "--part", "part3")
	require.NoError(t, err)
	require.Contains(t, out, "- NewConsensusModule: What does a restarted server remember")

	_, err = lab(t, "skeleton", "part3", "--from", old, "--drop", "save", "--out", t.TempDir())
	require.ErrorContains(t, err, "[from drop]")
}

//go:build long

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/deprecated/mutants"
)

func TestMutants(t *testing.T) {
	dir := t.TempDir()
	story, err := os.ReadFile("../../docs/stories/one-vote.txt")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "mine.txt"), story, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "mine_test.go"), []byte(`package raft

import (
	"testing"

	"raftkv/internal/require"
	"raftkv/rafttest"
)

func TestFirstTermIsOne(t *testing.T) {
	require.Zero(t, rafttest.New(t, 1, NewNode).CheckSingleLeader().Status().Term-1)
}
`), 0o644))
	var r mutants.Result
	require.NoError(t, json.Unmarshal([]byte(mustRunOld(t, "mutants", dir, "--part", "part1", "--bug", "double-vote", "-w", "json")), &r))
	require.Len(t, r.Killed, 1)
	require.Equal(t, "TestStudentStory/mine", r.Killed[0].Failed[0].Test)
	require.Len(t, r.Alarms, 1)
	require.Equal(t, "terms-skip-numbers", r.Alarms[0].Name)
}

func TestCheckWritesAPage(t *testing.T) {
	dir := t.TempDir()
	mine, page := filepath.Join(dir, "mine"), filepath.Join(dir, "verdict.html")
	mustRunOld(t, "skeleton", "part1", "--out", mine)
	out, err := runOld("check", mine, "--write", "json", "--html", page)
	require.ErrorIs(t, err, errNotAll)
	require.Contains(t, out, `"points": 0`)
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Regexp(t, `(?s)FAIL.*<pre>.*seed 1`, string(text))
}

func TestSkeletonVerify(t *testing.T) {
	require.Contains(t, mustRunOld(t, "skeleton", "--verify", "part1"), "part1: the skeleton compiles and fails, the solution passes")
}

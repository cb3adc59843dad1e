//go:build long

package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// The tests in the copies count as the student's own, so skeleton checks their types, which takes about two seconds.
func TestCopiesBesideTheOriginalAreCarriedAlong(t *testing.T) {
	inNewLab(t, "part1")
	copies := []string{"part1-election-v2", "part1-old", "backup"}
	for _, copied := range copies {
		require.NoError(t, os.CopyFS("mine/"+copied, os.DirFS("mine/part1-election")))
		require.NoError(t, os.WriteFile("mine/"+copied+"/raft.go", []byte("package raft"), 0o600))
	}
	require.NoError(t, os.Remove("mine/part1-old/election.go"))

	_, err := lab(t, "skeleton", "part2", "--from", "mine/part1-election", "--out", "mine2")
	require.NoError(t, err)
	for _, copied := range copies {
		require.FileExists(t, "mine2/"+copied+"/raft.go")
	}
}

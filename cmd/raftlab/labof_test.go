package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

// A skeleton can have files of earlier parts. The commands still know which lab it is.
func TestEverySkeletonIsRecognised(t *testing.T) {
	for _, part := range labs.Parts() {
		dir := filepath.Join(t.TempDir(), "mine")
		_, err := lab(t, "skeleton", part, "--out", dir)
		require.NoError(t, err)
		found, err := labOf(dir, "")
		require.NoError(t, err)
		require.Equal(t, part, found.Part)
	}
	_, err := labOf(filepath.Join("..", ".."), "")
	require.ErrorContains(t, err, "cannot tell which part")
}

func TestMissingFolderIsNamed(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mine6")
	_, err := lab(t, "check", dir)
	require.ErrorContains(t, err, "there is no folder "+dir)
}

// The syntax error shows which code is checked, and spares the test the compiler.
func TestCommandsWorkInEveryFolderOfALab(t *testing.T) {
	root, err := filepath.Abs(filepath.Join("..", ".."))
	require.NoError(t, err)
	t.Setenv("RAFTKV", root)
	dir := filepath.Join(t.TempDir(), "mine")
	_, err = lab(t, "skeleton", "part5", "--out", dir)
	require.NoError(t, err)
	t.Chdir(filepath.Join(dir, "part5-dedup", "kvservice"))
	_, err = lab(t, "hint", "--take", "outcome")
	require.NoError(t, err)
	for _, name := range []string{"datastore.go", "command.go", "../chaos_test.go", "../../part3-persistence/log.go"} {
		require.NoError(t, os.WriteFile(name, []byte("edited"), 0o600))
	}
	for _, folder := range []string{".", "part5-dedup", "part5-dedup/kvservice", "part5-dedup/serve", "rafttest/part3"} {
		t.Chdir(filepath.Join(dir, folder))
		out, err := lab(t, "check")
		require.ErrorIs(t, err, errNotAll, folder)
		require.True(t, strings.HasPrefix(out, "The checks ignore your edits to part5-dedup/kvservice/command.go, because"), out)
		require.Contains(t, out, "datastore.go:1:1")
		out, err = lab(t, "hint", "waiters/1")
		require.NoError(t, err)
		require.Contains(t, out, "part5, waiters/1")
	}
	out, _ := lab(t, "check", "--part", "part3")
	require.Contains(t, out, "log.go:1:1")
	out, _ = lab(t, "check", filepath.Join(root, "docs"), "--part", "part3")
	require.Contains(t, out, "raft.go is missing", "our solution is not the student's code")
}

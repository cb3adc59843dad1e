//go:build long

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A failure prints a command that repeats it, and one that shows it.
func TestFolderWithABug(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("..", "..", "internal", "anyraft", "testdata"))))
	require.NoError(t, os.Rename(filepath.Join(dir, "go.mod.txt"), filepath.Join(dir, "go.mod")))
	t.Setenv("PLANTED", "figure8")
	out, err := lab(t, "test", filepath.Join(dir, "lab"), "--only", "figure8", "--out", dir)
	require.ErrorIs(t, err, errNotAll)
	require.Contains(t, out, "A Raft in the style of MIT's lab")
	command := func(label string) []string {
		return strings.Fields(regexp.MustCompile(label + ` +raftlab (.*)`).FindStringSubmatch(out)[1])
	}

	again, err := lab(t, append(command("again"), "--out", dir)...)
	require.ErrorIs(t, err, errNotAll)
	require.Contains(t, again, "Leader completeness")
	frames, err := lab(t, append(command("look"), "--json")...)
	require.NoError(t, err)
	require.Contains(t, frames, "The run fails at “Leader completeness”")
}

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

// python returns the path of a copy of the Raft of docs/protocol in which old is replaced.
func python(t *testing.T, old, replacement string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "protocol", "raft.py"))
	require.NoError(t, err)
	require.Contains(t, string(text), old)
	name := filepath.Join(t.TempDir(), "raft.py")
	require.NoError(t, os.WriteFile(name, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600))
	return name
}

func TestProgramThatAlwaysSaves(t *testing.T) {
	out, err := lab(t, "test", "--only", "alone", "--", "python3", python(t, "if [term, voted_for, log] != saved:", "if True:"))
	require.NoError(t, err, out)
	require.Regexp(t, `^  ok +alone`, out)
}

func TestClusterOfOneIsANoteForAProgram(t *testing.T) {
	out, err := lab(t, "test", "--only", "alone", "--", "python3", python(t, "    count_vote(me)\n", "    votes.add(me)\n"))
	require.NoError(t, err, out)
	require.Regexp(t, `note +alone +a cluster of one does not work`, out)
}

func TestTraceOfAProgramHasItsPrints(t *testing.T) {
	raft := python(t, "def start_election():\n", "def start_election():\n    print('my own line', file=sys.stderr)\n")
	out, err := lab(t, "test", "--only", "alone", "--", "python3", raft)
	require.NoError(t, err, out)
	require.NotContains(t, out, "my own line")
	out, err = lab(t, "test", "--only", "alone", "--trace", "--", "python3", raft)
	require.NoError(t, err, out)
	require.Regexp(t, `s  server 1: the election timer fires.*\n +0\.\d+ s    server 1 prints \| my own line\n`, out)
}

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStoriesAndBugsBelowAFolderWithBrackets(t *testing.T) {
	read := func(name string) []byte {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		return text
	}
	story, bug, goMod := read("../../docs/stories/figure8.txt"), read("../../docs/zoo/double-vote.md"), read("../../go.mod")
	root := filepath.Join(t.TempDir(), "[CS 101] Raft")
	write := func(name string, text []byte) {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), text, 0o644))
	}
	write("go.mod", goMod)
	write("docs/zoo/double-vote.md", withBOMAndCR(bug))
	write("docs/stories/._figure8.txt", []byte("\x00\x05\x16\x07"))
	t.Chdir(root)

	out, err := lab(t, "zoo", "list")
	require.NoError(t, err)
	require.Contains(t, out, "double-vote")
	_, err = lab(t, "scenario", "run")
	require.ErrorContains(t, err, "there are no stories")
	_, err = lab(t, "scenario", "list")
	require.NoError(t, err)

	write("docs/stories/figure8.txt", withBOMAndCR(story))
	out, err = lab(t, "scenario", "run")
	require.NoError(t, err)
	require.Equal(t, "ok      figure8\n1 of 1 stories hold\n", out)
}

func withBOMAndCR(text []byte) []byte {
	return []byte("\ufeff" + strings.NewReplacer("\r\n", "\r", "\n", "\r").Replace(string(text)))
}

func TestAScriptIsReadAsAnEditorSavesIt(t *testing.T) {
	play := func(text []byte) string {
		file := filepath.Join(t.TempDir(), "script.txt")
		require.NoError(t, os.WriteFile(file, text, 0o644))
		out, err := lab(t, "play", "part2", "--script", file)
		require.NoError(t, err)
		return out
	}
	script := []byte("# an election\nleader\nsubmit x=1\n")
	require.Contains(t, play(script), "> submit x=1")
	require.Equal(t, play(script), play(withBOMAndCR(script)))
}

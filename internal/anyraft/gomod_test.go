package anyraft

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// withRaftIn is like [inTwoModules], but moves the Raft's module to a folder, which is relative to the service's.
func withRaftIn(t *testing.T, folder string) string {
	t.Helper()
	kv := inTwoModules(t)
	moved := filepath.Join(kv, folder)
	require.NoError(t, os.MkdirAll(filepath.Dir(moved), 0o700))
	require.NoError(t, os.Rename(filepath.Dir(chosen(t, kv).Raft.Dir), moved))
	require.NoError(t, writeFiles(kv, map[string]string{
		"go.mod": "\ufeffmodule ( // a block\r\n\t\"example.invalid/kv\"\r\n)\r\ngo 1.22\r\nrequire ours v0.0.0\r\nreplace (\r\n\tours => \"" + folder + "\"\r\n)\r\n",
	}))
	return kv
}

func TestGoModIsReadAsTheGoCommandReadsIt(t *testing.T) {
	service := chosen(t, withRaftIn(t, "../my raft"), "web").Service
	require.NotNil(t, service)
	files, err := service.workspace("go1.26")
	require.NoError(t, err)
	require.Equal(t, "module example.invalid/kv\ngo 1.22\n", files["copy/kv/go.mod"])
	require.Equal(t, "module ours\ngo 1.22\n", files["copy/my raft/go.mod"])
	require.Contains(t, files["main/main.go"], `"ours/posts"`)
}

func TestGoModMayHaveQueries(t *testing.T) {
	kv := withRaftIn(t, "../raft")
	for _, lines := range []string{
		"require ours latest\nreplace ours => ../raft",
		"require ours v0.0.0\nreplace ours master => ../raft",
		"require (\nours v0.0.0\na.invalid/b/v2 1a2b3c4\ngopkg.in/c.v3 latest\n)\nreplace (\nours => ../raft\na.invalid/d => a.invalid/e main\n)",
		"require ours v0.0.0\nexclude a.invalid/b latest\nreplace \"ours\" => \"../raft\"",
	} {
		require.NoError(t, writeFiles(kv, map[string]string{"go.mod": "module example.invalid/kv\ngo 1.22\n" + lines + "\n"}))
		require.NotNil(t, chosen(t, kv, "web").Service, lines)
	}
}

func TestMistakeInGoModIsNamed(t *testing.T) {
	kv := inTwoModules(t)
	raft := chosen(t, kv).Raft.Dir
	for text, want := range map[string]string{
		"module ours\nreplace a => ../my raft\n": "go.mod:2",
		"module ours\nfuture on\n":               "unknown directive: future",
		"go 1.22\n":                              "names no module",
	} {
		for folder, module := range map[string]string{kv: kv, raft: filepath.Dir(raft)} {
			require.NoError(t, writeFiles(module, map[string]string{"go.mod": text}))
			_, err := Choose(folder)
			require.ErrorContains(t, err, want)
		}
	}
}

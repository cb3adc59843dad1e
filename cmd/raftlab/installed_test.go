package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/release"
)

func TestUnpackRepairsItsFolder(t *testing.T) {
	sources := fstest.MapFS{"go.mod": {Data: []byte("module raftkv\n")}, "raft/log.go": {Data: []byte("package raft\n")}}
	var cache string
	for range 20 { // on Windows, the calls get in each other's way only in some rounds
		cache = t.TempDir()
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				_, err := unpack(sources, cache)
				assert.NoError(t, err)
			})
		}
		all.Wait()
	}
	root, err := unpack(sources, cache)
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(filepath.Join(root, "raft")))
	require.NoError(t, os.WriteFile(filepath.Join(root, "go.mod"), []byte("module raftKV\n"), 0o644))

	again, err := unpack(sources, cache)
	require.NoError(t, err)
	require.Equal(t, root, again)
	for name, file := range sources {
		text, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		require.Equal(t, file.Data, text)
	}

	sources["raft/log.go"].Data = []byte("package raft // another version\n")
	other, err := unpack(sources, cache)
	require.NoError(t, err)
	require.NotEqual(t, root, other)
}

func TestZooTryWithoutGo(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	c := newCommand()
	c.SetOut(&bytes.Buffer{})
	c.SetArgs([]string{"zoo", "try", "double-vote"})
	require.ErrorContains(t, c.Execute(), "install Go")
}

func TestZooTrySaysThatABugDoesNotFitAPart(t *testing.T) {
	c := newCommand()
	c.SetOut(&bytes.Buffer{})
	c.SetErr(&bytes.Buffer{})
	c.SetArgs([]string{"zoo", "try", "half-a-transaction", "part1-election", "TestLeaderDies"})
	require.ErrorContains(t, c.Execute(), "does not change any file in part1-election")
}

func TestACloneThatDiffersFromThisReleaseIsNamed(t *testing.T) {
	warning := func(args ...string) string {
		var stderr strings.Builder
		c := newCommand()
		c.SetOut(io.Discard)
		c.SetErr(&stderr)
		c.SetArgs(args)
		_ = c.Execute() // the clone below has no labs
		return stderr.String()
	}
	require.NotContains(t, warning("hint", "votes/1", "--part", "part1"), "this is raftlab")

	clone := t.TempDir()
	require.NoError(t, os.CopyFS(clone, fstest.MapFS{
		"docs/zoo/README.md":             {},
		"internal/kv/release/release.go": {Data: []byte("package release\n\nconst Number = \"0.9\"\n")},
	}))
	t.Chdir(clone)
	require.Regexp(t, `^warning: this is raftlab `+release.Number+`, but it uses the sources of release 0\.9 in .*\n$`, warning("check"))
	require.Empty(t, warning("hash", "--seeds", "0"), "this command uses no sources")

	require.NoError(t, os.CopyFS(clone, fstest.MapFS{
		"internal/published/parts.txt": {Data: []byte("ce013625030b part1-election/raft.go\n")},
		"part1-election/raft.go":       {Data: []byte("an experiment")},
	}))
	require.Contains(t, warning("hint", "--take", "quorum"), "has been edited (part1-election/raft.go)")

	require.NoError(t, os.RemoveAll(filepath.Join(clone, "internal")))
	require.Regexp(t, `^warning: this is raftlab `+release.Number+`, but it uses the sources of an unknown release in .*\n$`, warning("check"))
}

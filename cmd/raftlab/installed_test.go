package main

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
	_, err := runOld("zoo", "try", "half-a-transaction", "part1-election", "TestLeaderDies")
	require.ErrorContains(t, err, "changes no file of part1-election")
}

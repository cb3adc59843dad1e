//go:build long && unix

package main

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// The tests in this file follow "A directory is an older copy" in docs/runbook.md.

// copyDirs copies the directories of stopped servers to names with this prefix.
func (f *fleet) copyDirs(prefix string, ids ...int) {
	for _, id := range ids {
		require.NoError(f.t, os.CopyFS(f.path(prefix+nodeDir(id)), os.DirFS(f.path(nodeDir(id)))))
	}
}

// startAll starts servers on the directories with this prefix, and waits until they serve.
func (f *fleet) startAll(prefix string, ids ...int) {
	for _, id := range ids {
		f.start(id, "--data", prefix+nodeDir(id))
	}
}

var keptLine = regexp.MustCompile(`(?m)^store \w+ (\d+)$`)

// putBeforeWitness writes a key, and waits until the witness with this directory has written down that both other
// servers have it.
func (f *fleet) putBeforeWitness(dir, key string) {
	f.must("put", key, "yes")
	found := regexp.MustCompile(`at index (\d+)`).FindStringSubmatch(f.must("snapshot", "save", "now.snap"))
	require.NotNil(f.t, found)
	written, _ := strconv.Atoi(found[1])
	f.eventually("the witness has heard of the write", func() bool {
		text, _ := os.ReadFile(f.path(dir + "/kept"))
		stores := 0
		for _, line := range keptLine.FindAllSubmatch(text, -1) {
			if index, _ := strconv.Atoi(string(line[1])); index >= written {
				stores++
			}
		}
		return stores == 2
	})
}

// accused starts a server twice. It must stop the first time, and not start at all the second time.
func (f *fleet) accused(id int, dir string, witness int) {
	f.t.Helper()
	texts := []string{"is an older copy", fmt.Sprintf("server %d knows", witness), olderCopyRunbook}
	stopped := f.refusal(f.serveArgs(id, "--data", dir), append(texts, "has stopped")...)
	require.NotContains(f.t, stopped, "storage failed")
	f.refusal(f.serveArgs(id, "--data", dir), append(texts, "cannot start")...)
}

// clusterWithCopies returns a running cluster with the key "first", and copies of its directories with the prefix "copy-".
func clusterWithCopies(t *testing.T) *fleet {
	f := newFleet(t, 3)
	f.electionTimeout = steadyTimeout
	f.begin(3)
	f.must("put", "first", "yes")
	f.must("check")
	f.kill(1, 2, 3)
	f.copyDirs("copy-", 1, 2, 3)
	f.startAll("", 1, 2, 3)
	return f
}

func (f *fleet) requireWhole(keys ...string) {
	f.t.Helper()
	f.knows(1, 2, 3)
	f.eventually("all have the same state", func() bool { return strings.HasPrefix(f.run("check").stdout, "OK: servers 1, 2, 3 ") })
	require.Equal(f.t, keys, strings.Fields(f.must("scan", "", "--keys-only")))
}

func TestSystemOneOlderCopyByTheRunbook(t *testing.T) {
	t.Parallel()
	f := clusterWithCopies(t)
	f.putBeforeWitness("node-1", "paid")
	f.kill(2, 3)
	f.accused(2, "copy-node-2", 1)

	// The latest directory still exists.
	f.startAll("", 2, 3)
	f.requireWhole("first", "paid")

	// It is gone, but the other servers are a majority.
	f.kill(2)
	f.knows(1, 3)
	f.must("member", "remove", "2")
	f.joinEmpty(2, 1)
	f.requireWhole("first", "paid")
}

// The copies have elected a leader while the witness was down, so they have the highest term. Both are accused, so
// the witness can return without being overwritten.
func TestSystemTwoOlderCopiesByTheRunbook(t *testing.T) {
	t.Parallel()
	f := clusterWithCopies(t)
	for range 20 { // so that the copies' elections do not take them past the witness's index
		f.must("put", "paid", "not yet")
	}
	f.putBeforeWitness("node-1", "paid")
	f.kill(1, 2, 3)
	f.startAll("copy-", 2, 3)
	f.knows(2, 3)
	for _, id := range []string{"2", "3", "2", "3", "2"} {
		f.must("leader", "transfer", id)
	}
	f.kill(2, 3)
	f.start(1)
	f.accused(2, "copy-node-2", 1)
	f.accused(3, "copy-node-3", 1)
	f.kill(1)

	copied := f.run("snapshot", "save", "copy.snap", "--data", "copy-node-2")
	require.Contains(t, copied.stderr, "is an older copy")
	require.Contains(t, copied.stderr, "may be missing")
	witness := f.run("snapshot", "save", "rescue.snap", "--data", "node-1")
	require.Zero(t, witness.code)
	require.Empty(t, witness.stderr)

	f.must(f.restoreArgs("rescue.snap", "rescued")...)
	f.start(1, "--data", "rescued")
	f.knows(1)
	f.joinEmpty(2, 1)
	f.joinEmpty(3, 1)
	f.requireWhole("first", "paid")
	require.Equal(t, "yes\n", f.must("get", "paid"))
}

func TestSystemWitnessOnAClonedVolumeByTheRunbook(t *testing.T) {
	t.Parallel()
	f := clusterWithCopies(t)
	f.must("put", "paid", "yes")
	f.kill(1, 2, 3)
	f.startAll("copy-", 1, 2, 3) // the real servers are off, in place of a second network
	for range 20 {
		f.must("put", "test", "only")
	}
	f.putBeforeWitness("copy-node-3", "test")
	f.kill(1, 2)
	f.accused(1, "node-1", 3)
	f.accused(2, "node-2", 3)

	f.terminate(3, syscall.SIGTERM)
	for _, id := range []int{1, 2} {
		require.NoError(t, os.Remove(f.path(nodeDir(id)+"/kept")))
	}
	f.startAll("", 1, 2, 3)
	f.requireWhole("first", "paid")
}

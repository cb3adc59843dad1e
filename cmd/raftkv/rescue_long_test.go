//go:build long && unix

package main

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The survivor of a lost majority restarts, and has applied only its snapshot.
func TestSystemRescueByTheAdvice(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.begin(2)
	f.must("put", "early", "1")
	f.eventually("both servers take a snapshot", func() bool { return f.run("snapshot", "take").code == 0 })
	f.must("put", "late", "2")
	f.kill(1, 2)
	f.start(1)
	const advice = "raftkv snapshot save FILE --data DIR"
	f.refuses(4, advice, "snapshot", "save", "x.snap", "--timeout", "2s")
	f.refuses(4, "nothing was exported", "export", "--timeout", "300ms")
	f.refuses(4, "cannot compare", "check", "--timeout", "300ms")
	f.refuses(2, notCaughtUp, "get", "late", "--consistency", "stale")
	require.Contains(t, f.run("scan", "--consistency", "stale").stderr, notCaughtUp)
	require.Contains(t, f.run("scan", "--count", "--consistency", "stale").stderr, notCaughtUp)
	stale := f.run("snapshot", "save", "x.snap", "--consistency", "stale")
	require.Zero(t, stale.code)
	require.Regexp(t, "warning: .* knows no leader.*"+advice, stale.stderr)

	f.kill(1)
	whole := f.run("snapshot", "save", "x.snap", "--data", "node-1")
	require.Contains(t, whole.stdout, "2 keys")
	require.Empty(t, whole.stderr)
	require.NoError(t, os.Remove(f.path("node-1/identity")))
	f.must("snapshot", "save", "y.snap", "--data", "node-1")
	f.must("snapshot", "restore", "y.snap", "--data", "node-3", "--id", "3", "--raft", f.raft(3))
	f.start(3)
	f.knows(3)
	require.Equal(t, "2\n", f.must("get", "late"))
}

func TestSystemLogFileCutShort(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1)
	f.begin(1)
	f.must("put", "early", "1")
	f.must("put", "late", "cut here")
	f.kill(1)
	path := f.path("node-1/log-0000000001")
	log, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.Truncate(path, int64(bytes.Index(log, []byte("cut here")))))

	f.launch(1, f.serveArgs(1))
	f.eventually("the server refuses", func() bool { return strings.Contains(f.running[1].output.String(), "cut short") })
	require.Contains(t, f.running[1].output.String(), "cannot start")
	require.Contains(t, f.run("log", "dump", "node-1").stderr, "cut short")
	saved := f.run("snapshot", "save", "x.snap", "--data", "node-1")
	require.Zero(t, saved.code)
	require.Contains(t, saved.stdout, "1 key")
	require.Regexp(t, "warning: .*cut short.*may be missing", saved.stderr)
}

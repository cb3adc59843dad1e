package server

import (
	"io/fs"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// Like some shared folders, /proc cannot sync a directory. Unlike them, it cannot create one either, so
// the error shows how far Open has come.
func TestSystemOpenRefusesAFileSystemThatCannotSyncDirectories(t *testing.T) {
	config := NodeConfig{
		Identity:   NewIdentity("test", 1, []Member{{ID: 1, Addr: "127.0.0.1:1"}}),
		Dir:        "/proc/self/missing/data",
		Addr:       "127.0.0.1:0",
		CommitChan: make(chan raft.CommitEntry),
	}
	_, err := Open(config)
	require.ErrorContains(t, err, "/proc/self/missing/data cannot sync directories")

	config.UnsafeNoDirSync = true
	_, err = Open(config)
	require.ErrorAs(t, err, new(*fs.PathError))
}

// Other shared folders answer the sync of a directory with an error that a broken disk could give too.
// The test runs itself under strace, which makes the data directory answer in that way.
func TestSystemUnsafeNoDirSyncAcceptsEveryError(t *testing.T) {
	const variable = "DIRECTORY_THAT_CANNOT_SYNC"
	if dir := os.Getenv(variable); dir != "" {
		config := NodeConfig{
			Identity:   NewIdentity("test", 1, []Member{{ID: 1, Addr: "127.0.0.1:1"}}),
			Dir:        dir,
			Addr:       "127.0.0.1:0",
			CommitChan: make(chan raft.CommitEntry, 8),
		}
		_, err := Open(config)
		require.ErrorContains(t, err, "sync "+dir)

		config.UnsafeNoDirSync = true
		node, err := Open(config)
		require.NoError(t, err)
		require.NoError(t, node.Stop())
		return
	}
	if err := exec.CommandContext(t.Context(), "strace", "-o", os.DevNull, "true").Run(); err != nil {
		t.Skip("strace does not work here:", err)
	}
	for _, errno := range []string{"EBADF", "EIO"} {
		dir := t.TempDir()
		child := exec.CommandContext(t.Context(), "strace", "-f", "-o", os.DevNull, "-P", dir,
			"-e", "trace=fsync", "-e", "inject=fsync:error="+errno, os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), variable+"="+dir)
		out, err := child.CombinedOutput()
		require.NoError(t, err, "%s: %s", errno, out)
	}
}

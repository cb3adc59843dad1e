package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// /proc cannot sync a directory. It cannot create one either, so a server that accepts the risk fails at that next step.
func TestSystemServeRefusesAFileSystemThatCannotSyncDirectories(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	serve := func(more ...string) output {
		args := []string{"serve", "--id", "1", "--data", "/proc/self/data", "--http", "127.0.0.1:0", "--raft", "127.0.0.1:0", "--cluster", "1=127.0.0.1:1"}
		return s.run(append(args, more...)...)
	}
	refused := serve()
	require.Equal(t, 1, refused.code)
	require.Contains(t, refused.stderr, "accept that risk with --unsafe-no-dir-sync")

	require.Contains(t, serve("--unsafe-no-dir-sync").stderr, "mkdir /proc/self/data")
}

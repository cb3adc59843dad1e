package main

import (
	"io"
	"os"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft/storage"
)

// throughALink returns a spelling of the folder n that the system would resolve to releases/n.
func throughALink(t *testing.T, s *shell) string {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("Windows resolves .. before it follows a link, and needs a privilege to make one")
	}
	require.NoError(t, os.MkdirAll(s.path("releases/v1"), 0o700))
	require.NoError(t, os.Symlink("releases/v1", s.path("current")))
	return s.path("current") + "/../n"
}

// restoreInto runs snapshot restore in this process, and returns the exit code.
func restoreInto(t *testing.T, s *shell, dir string) int {
	t.Helper()
	writeBackup(t, s.path("backup"), 1)
	return run(t.Context(), []string{"snapshot", "restore", s.path("backup"), "--id", "1", "--data", dir}, nil, io.Discard, t.Output())
}

func TestRestoreIntoADirectoryWithASlash(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	require.Zero(t, restoreInto(t, s, s.path("n")+"/"))
	require.FileExists(t, s.path("n/identity"))
}

func TestCommandsAgreeOnADirectoryBehindALink(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	typed := throughALink(t, s)
	require.Zero(t, restoreInto(t, s, typed))
	require.NoDirExists(t, s.path("releases/n"))
	first, err := storage.ReadIdentity(s.path("n"), nil)
	require.NoError(t, err)

	require.Equal(t, api.ExitRefused, restoreInto(t, s, typed))
	second, err := storage.ReadIdentity(s.path("n"), nil)
	require.NoError(t, err)
	require.Equal(t, first, second)

	require.True(t, hasDataFiles(typed))
	_, err = saveDirectory(t.Context(), t.Output(), typed, s.path("n/backup"))
	require.ErrorContains(t, err, "is in the data directory")
	saved, err := saveDirectory(t.Context(), t.Output(), typed, s.path("second"))
	require.NoError(t, err)
	require.Equal(t, 1, saved.Keys)
}

func TestFailedRestoreCleansUpOnlyItsOwnDirectory(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	r := restoreFlags{data: throughALink(t, s)}
	for _, dir := range []string{"n", "releases/n"} {
		require.NoError(t, os.Mkdir(s.path(dir), 0o700))
		require.NoError(t, os.WriteFile(s.path(dir+"/lock"), nil, 0o600))
	}
	require.NoError(t, r.undo(nil, false))
	require.NoDirExists(t, s.path("n"))
	require.FileExists(t, s.path("releases/n/lock"))
}

package main

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
)

// leavePending adds a pending write to a session file, as if a command had died just before sending it.
func (s *shell) leavePending(path string) {
	s.t.Helper()
	file, err := openSessionFile(s.t.Context(), path, defaultTimeout)
	require.NoError(s.t, err)
	defer file.close()
	for _, only := range file.sections {
		only.LastRequestID++
		only.Pending = &kvclient.Write{Op: kvclient.OpAppend, Key: "k", Value: "v"}
	}
	require.NoError(s.t, file.save())
}

func TestSessionFileInTheWorkingDirectory(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, home)
	}
	t.Chdir(t.TempDir())
	s := newShell(t, startNode(t).HTTPAddr())
	must := func(args string) {
		var stderr bytes.Buffer
		require.Zero(t, run(t.Context(), strings.Fields(args+" --endpoints "+s.endpoints), nil, io.Discard, &stderr), stderr.String())
	}
	must("put a 1")
	must("put a 1 --session " + localSessionFile)
	s.leavePending(localSessionFile)
	s.leavePending(userSessionFile())
	must("session resume")
	require.False(t, hasPending(localSessionFile))
	must("session resume") // the file here does not hide the user's pending write
	require.False(t, hasPending(userSessionFile()))

	before, err := os.ReadFile(userSessionFile())
	require.NoError(t, err)
	must("put a 2")
	after, err := os.ReadFile(userSessionFile())
	require.NoError(t, err)
	require.Equal(t, before, after)
}

//go:build long

package main

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// If --duplicates differs from the setting of the cluster, the server stops. Its error says how
// to start it.
func TestSystemServeWithOtherDuplicates(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	address := []string{"serve", "--id", "1", "--data", "d", "--http", "127.0.0.1:0", "--raft", "127.0.0.1:0", "--cluster", "1=127.0.0.1:1", "--log-level", "error"}
	s.serveUntil(append(address, "--duplicates", "report"), api.DuplicatesReport)
	got := s.run(append(address, "--duplicates", "cached")...)
	require.Equal(t, 1, got.code)
	require.Equal(t, `raftkv: server 1 has stopped: the store cannot continue: entry 2: this cluster answers duplicates with "report", not "cached", and cannot change that; start this server with --duplicates report or without the flag`+"\n", got.stderr)
	s.serveUntil(append(address, "--duplicates", "report"), api.DuplicatesReport)
	s.serveUntil(address, api.DuplicatesReport)
}

// serveUntil runs a server until it reports its setting for duplicates, and stops it.
func (s *shell) serveUntil(args []string, want api.Duplicates) {
	s.t.Helper()
	cmd := s.command(args...)
	stdout, err := cmd.StdoutPipe()
	require.NoError(s.t, err)
	require.NoError(s.t, cmd.Start())
	line := make([]byte, 256)
	n, err := stdout.Read(line)
	require.NoError(s.t, err)
	address := strings.TrimSuffix(strings.Fields(string(line[:n]))[5], ",")
	require.Eventually(s.t, func() bool {
		resp, err := http.Get(address + api.PathStatus)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		var status api.StatusResponse
		body, err := io.ReadAll(resp.Body)
		return err == nil && api.DecodeResponse(body, &status) == nil && status.Duplicates == want
	}, 20*time.Second, 10*time.Millisecond)
	require.NoError(s.t, cmd.Process.Signal(os.Interrupt))
	require.NoError(s.t, cmd.Wait())
}

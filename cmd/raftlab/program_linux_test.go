package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// A server that hangs does not notice that raftlab has closed its input.
func TestCtrlCEndsTheServersOfAProgram(t *testing.T) {
	for _, flags := range [][]string{nil, {"--only", "alone", "--trace"}} {
		pipe := filepath.Join(t.TempDir(), "pid")
		require.NoError(t, syscall.Mkfifo(pipe, 0o600))
		args := append(append([]string{"test"}, flags...), "--", "sh", "-c", `read -r event; echo $$ >"$0"; exec sleep 60`, pipe)
		cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
		var printed strings.Builder
		cmd.Stderr = &printed
		require.NoError(t, cmd.Start())
		server, err := strconv.Atoi(strings.TrimSpace(contentsOf(t, pipe))) // this waits for the server
		require.NoError(t, err)

		require.NoError(t, cmd.Process.Signal(os.Interrupt))
		require.Error(t, cmd.Wait())
		require.ErrorIs(t, syscall.Kill(server, syscall.SIGKILL), syscall.ESRCH, "the server was still running")
		require.Equal(t, "raftlab: interrupted\n", printed.String())
	}
}

package program_test

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest/program"
)

// A process cannot raise its hard limits again, so the test runs itself in a process of its own.
func TestInheritedLimits(t *testing.T) {
	if os.Getenv("RAFTTEST_LOWER_LIMITS") == "" {
		self := exec.Command(os.Args[0], "-test.run=^TestInheritedLimits$")
		self.Env = append(os.Environ(), "RAFTTEST_LOWER_LIMITS=1")
		out, err := self.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_CPU, &syscall.Rlimit{Cur: 2, Max: 2}))
	shell := exec.Command("sh", "-c", "read -r line; test $(ulimit -t) = 2")
	input, err := shell.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, program.DefaultLimits().Start(shell))
	require.NoError(t, input.Close())
	require.NoError(t, shell.Wait(), "the lower limit stays")

	killed := program.Program{Args: []string{"sh", "-c", "read -r line; kill -KILL $$"}} // as the system does at the limit
	defer killed.Close()
	require.Panics(t, func() { killed.Run().Ask("event", nil) })
	require.ErrorContains(t, killed.StartError(), "ulimit -t 2")
}

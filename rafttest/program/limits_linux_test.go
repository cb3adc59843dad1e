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

	exits := program.Program{Args: []string{"sh", "-c", "read -r line; exit 2"}}
	defer exits.Close()
	require.Panics(t, func() { exits.Run().Ask("event", nil) })
	require.NoError(t, exits.StartError(), "a limit that was not reached is no excuse")

	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: 1 << 30, Max: 1 << 30}))
	limits := program.DefaultLimits()
	limits.Memory = 2 << 30
	hungry := program.Program{Args: []string{"sh", "-c", "read -r line; echo 'fatal error: out of memory' >&2; exit 2"}, Limits: limits}
	defer hungry.Close()
	require.Panics(t, func() { hungry.Run().Ask("event", nil) })
	require.ErrorContains(t, hungry.StartError(), "ulimit -d 1048576")
}

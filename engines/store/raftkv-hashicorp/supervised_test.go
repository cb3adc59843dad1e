//go:build unix

package main

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/ports"
)

func TestSystemSupervised(t *testing.T) {
	forClients, forMetrics := ports.Reserve(t), ports.Reserve(t)
	silentPeer := ports.Listen(t).Addr().String() // it never answers
	variables := []string{
		"RAFTKV_ID=010", "RAFTKV_DATA=" + t.TempDir(), "RAFTKV_HTTP=" + forClients, "RAFTKV_METRICS_HTTP=" + forMetrics,
		"RAFTKV_RAFT=127.0.0.1:0", "RAFTKV_CLUSTER=10=127.0.0.1:1,11=" + silentPeer, "RAFTKV_LOG_FORMAT=json",
	}
	command := func(variable string, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
		cmd.Env = slices.Concat(os.Environ(), variables, []string{"RAFTKV_" + variable})
		return cmd
	}
	for name, value := range map[string]string{"ID": "x", "ELECTION_TIMEOUT": "0", "CLUSTER": "1", "HTTP": "8080", "INSECURE": "x"} {
		text, err := command(name+"="+value, "serve").CombinedOutput()
		require.Error(t, err)
		require.Contains(t, string(text), "RAFTKV_"+name)
		require.True(t, json.Valid(text), string(text))
	}

	server := command("ELECTION_TIMEOUT=the flag wins", "serve", "--election-timeout", "1s\r")
	out, err := server.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, server.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, line, `"msg":"founding: server 10 `)
	for _, variable := range []string{"METRICS_HTTP=", "HTTP="} {
		text, err := command(variable, "health", "--live", "--timeout", "30s").CombinedOutput()
		require.NoError(t, err, string(text))
		text, err = command(variable, "health", "--timeout", "30s").CombinedOutput()
		require.Error(t, err)
		require.Contains(t, string(text), "is not ready: founding: ")
	}
	require.NoError(t, server.Process.Signal(syscall.SIGTERM))
	require.NoError(t, server.Wait())
}

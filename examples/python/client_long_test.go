//go:build long

package python

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/kvtest"
)

func python(t *testing.T, program string, servers []string, args ...string) *exec.Cmd {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("python3 is not installed")
	}
	cmd := exec.CommandContext(t.Context(), "python3", append([]string{"-B", program, strings.Join(servers, ",")}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "PYTHONPATH=."), t.Output()
	return cmd
}

func TestProgramPrintsWhatThePageShows(t *testing.T) {
	out, err := python(t, "client.py", kvtest.Start(t).Addrs()).Output()
	require.NoError(t, err)
	page, err := os.ReadFile("../../docs/clients.md")
	require.NoError(t, err)
	require.Contains(t, string(page), "client.py\n    "+strings.ReplaceAll(strings.TrimSpace(string(out)), "\n", "\n    ")+"\n\n")
}

// The script testdata/names.py pays each order twice, and prints how many orders it has.
func TestAnOrderOfAnyNameIsPaidOnce(t *testing.T) {
	cluster := kvtest.Start(t)
	orders, err := python(t, "testdata/names.py", cluster.Addrs()).Output()
	require.NoError(t, err)
	paid, err := cluster.Client().Get(t.Context(), "bob")
	require.NoError(t, err)
	require.Equal(t, strings.TrimSpace(string(orders)), paid.Value)
}

// This test counts the transfers. The script testdata/workload.py has its own assertions for the lock
// and the watch.
func TestPythonUnderLeaderKills(t *testing.T) {
	cluster := kvtest.Start(t)
	kv := cluster.Client()
	paid := func() int {
		got, err := kv.Get(t.Context(), "account/bob")
		require.NoError(t, err)
		n, _ := strconv.Atoi(got.Value) // 0 before the first transfer
		return n
	}
	workload := python(t, "testdata/workload.py", cluster.Addrs())
	var out bytes.Buffer
	workload.Stdout = &out
	input, err := workload.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, workload.Start())
	for range 3 {
		for goal, deadline := paid()+15, time.Now().Add(time.Minute); paid() < goal; time.Sleep(10 * time.Millisecond) {
			require.True(t, time.Now().Before(deadline), "the transfers have stopped")
		}
		cluster.Restart(cluster.CrashLeader())
	}
	require.NoError(t, input.Close())
	require.NoError(t, workload.Wait())
	transfers, err := strconv.Atoi(strings.TrimSpace(out.String()))
	require.NoError(t, err)
	require.Equal(t, transfers, paid())

	response, err := http.Get("http://" + cluster.Addrs()[cluster.Leader()-1] + api.PathAdminSessions)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	var sessions api.SessionsResponse
	require.NoError(t, api.DecodeResponse(body, &sessions))
	require.Equal(t, transfers+1, sessions.Keys.Sessions, "only the transfers, of which one is refused, take an Idempotency-Key")
	t.Logf("%d transfers", transfers)
}

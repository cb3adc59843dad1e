package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// answerAt answers the requests to path with text, and lets all others pass.
func answerAt(t *testing.T, path string, status api.Status, text string) hook {
	t.Helper()
	return func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if r.path != path {
			pass(w, forward)
			return
		}
		w.WriteHeader(api.HTTPStatus(status))
		if _, err := fmt.Fprintf(w, `{"RespStatus":%q,%s}`, status, text); err != nil {
			t.Log(err) // the command has given up
		}
	}
}

// An earlier command has applied the write. So a retry that fails must never report that nothing was done.
func TestRepetitionThatFailsIsUnknown(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	repeat := func(s *shell, more ...string) output {
		return s.run(append([]string{"add", "balance", "10", "--idempotency-key", "order-1", "-w", "json"}, more...)...)
	}
	requireUnknown := func(got output) {
		t.Helper()
		require.Equal(t, api.ExitUnknown, got.code, got.stderr)
		require.Contains(t, got.stdout, `"Outcome":"unknown"`)
		require.NotContains(t, got.stderr, "not applied")
	}
	require.Zero(t, repeat(s).code)
	for _, status := range []api.Status{api.StatusBusy, api.StatusNotLeader, api.StatusNotUpgraded} {
		g.set(answerAt(t, api.PathAdd, status, `"Outcome":"not_applied"`))
		requireUnknown(repeat(s, "--timeout", "100ms"))
	}
	nowhere := newShell(t, "127.0.0.1:0")
	requireUnknown(repeat(nowhere, "--timeout", "100ms"))
	large := strings.Repeat("k", defaultLimits.KeyBytes+1) // the command must ask for the limits first
	requireUnknown(nowhere.run("put", large, "v", "--idempotency-key", "order-2", "--timeout", "100ms", "-w", "json"))

	g.set(loseAnswers)
	require.Equal(t, api.ExitUnknown, s.runUntilSent("", "put", "k", "v").code)
	file, err := openSessionFile(t.Context(), s.path(sessionName), defaultTimeout)
	require.NoError(t, err)
	defer file.close()
	requireUnknown(s.run("session", "resume", "--timeout", "100ms", "-w", "json"))
}

func TestCheckThatCannotReadReportsNoLoss(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	g.set(answerAt(t, api.PathGet, api.StatusBadRequest, `"Outcome":"not_applied"`))
	got := s.run("bench", "--check", "--calls", "2", "--clients", "1")
	require.Equal(t, api.ExitUnknown, got.code)
	require.Contains(t, got.stderr, "the check is incomplete")
	require.NotContains(t, got.stderr, "do not match")

	g.set(answerAt(t, api.PathGet, api.StatusOK, `"Outcome":"applied","KeyFound":false,"Value":""`))
	require.Contains(t, s.run("bench", "--check", "--calls", "2", "--clients", "1").stderr, "do not match the acknowledged writes")
}

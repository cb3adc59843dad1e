//go:build long && unix

package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestSnapshotCommandsSayOnceWhyTheyWait(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"snapshot", "save", "backup"}, {"snapshot", "take"}} {
		t.Run(args[1], func(t *testing.T) {
			t.Parallel()
			foreign := httptest.NewUnstartedServer(http.NotFoundHandler())
			foreign.Config.ErrorLog = log.New(io.Discard, "", 0)
			foreign.StartTLS()
			defer foreign.Close()
			plain := httptest.NewServer(http.NotFoundHandler())
			defer plain.Close()

			s := newShell(t, "https://"+plain.Listener.Addr().String(), foreign.URL)
			got := s.run(append(args, "--timeout", (3 * waitingNotice).String())...)
			require.Equal(t, api.ExitUnavailable, got.code, got.stderr)
			require.Equal(t, 1, strings.Count(got.stderr, "warning: waiting: "), got.stderr)
			require.Regexp(t, `warning: waiting: no server is responding .*HTTP response to HTTPS.*; .*unknown authority`, got.stderr)
		})
	}
}

// The first request takes longer than waitingNotice. That of the backup then fails, so another round follows.
func TestSnapshotCommandsDoNotCallASlowServerSilent(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"snapshot", "save", "backup"}, {"snapshot", "take"}} {
		t.Run(args[1], func(t *testing.T) {
			t.Parallel()
			g := newGate(t, startNode(t).HTTPAddr())
			s := newShell(t, g.URL)
			require.Zero(t, s.run("put", "k", "v").code)
			g.spoil(api.PathAdminSnapshot, 1, func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
				time.Sleep(waitingNotice + time.Second)
				if r.method == http.MethodGet {
					badGateway(w)
					return
				}
				pass(w, forward)
			})
			got := s.run(append(args, "--timeout", "1m")...)
			require.Zero(t, got.code, got.stderr)
			require.Empty(t, got.stderr)
		})
	}
}

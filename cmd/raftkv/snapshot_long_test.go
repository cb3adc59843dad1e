//go:build long && unix

package main

import (
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// spoil hands the first few requests for path to h, and passes all others on.
func (g *gate) spoil(path string, times int, h hook) {
	last := g.count(path) + times
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if r.path == path && g.count(path) <= last {
			h(w, r, forward)
		} else {
			pass(w, forward)
		}
	})
}

func TestSnapshotSaveRetriesABrokenDownload(t *testing.T) {
	t.Parallel()
	const timeout = 3 * time.Second
	for name, broken := range map[string]hook{
		"without a length": func(w http.ResponseWriter, _ request, forward func() (int, []byte)) {
			_, body := forward()
			_, _ = w.Write(body[:len(body)-3])
		},
		"on a slow link, after the timeout": func(w http.ResponseWriter, _ request, forward func() (int, []byte)) {
			_, body := forward()
			w.Header().Set("Content-Length", strconv.Itoa(len(body)))
			for i := range 25 {
				_, _ = w.Write(body[i : i+1])
				_ = http.NewResponseController(w).Flush()
				<-time.After(timeout / 20)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newGate(t, startNode(t).HTTPAddr())
			s := newShell(t, g.URL)
			g.spoil(api.PathAdminSnapshot, 1, broken)
			got := s.run("snapshot", "save", "backup", "--timeout", timeout.String())
			require.Zero(t, got.code, got.stderr)
			before, err := os.ReadFile(s.path("backup"))
			require.NoError(t, err)

			require.Zero(t, s.run("put", "k", "v").code)
			g.spoil(api.PathAdminSnapshot, 25, broken)
			got = s.run("snapshot", "save", "backup", "--timeout", timeout.String())
			require.Equal(t, api.ExitUnavailable, got.code, "it must give up in the end")
			after, err := os.ReadFile(s.path("backup"))
			require.NoError(t, err)
			require.Equal(t, before, after)
		})
	}
}

func TestRetriedStaleBackupPrefersAServerThatHasCaughtUp(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	save := func(scansWithoutAge int, timeout string) (stderr string) {
		g := newGate(t, node.HTTPAddr())
		g.set(func(w http.ResponseWriter, _ request, forward func() (int, []byte)) {
			if g.count("") == 1 {
				badGateway(w)
				return
			}
			code, body := forward()
			if g.count(api.PathScan) <= scansWithoutAge {
				body = regexp.MustCompile(`,"AgeMillis":\d+`).ReplaceAll(body, nil)
			}
			pass(w, func() (int, []byte) { return code, body })
		})
		got := newShell(t, g.URL).run("snapshot", "save", "backup", "--consistency", "stale", "--timeout", timeout)
		require.Zero(t, got.code, got.stderr)
		return got.stderr
	}
	require.Empty(t, save(3, "1m"))
	require.Contains(t, save(1000, "3s"), "may be missing acknowledged writes")
}

func TestCommandsReportAProxysStatus(t *testing.T) {
	t.Parallel()
	for _, code := range []int{http.StatusUnauthorized, http.StatusPermanentRedirect} {
		for _, args := range []string{"status", "get k", "put k v", "snapshot take", "snapshot save backup"} {
			t.Run(args, func(t *testing.T) {
				t.Parallel()
				g := newGate(t, "")
				g.set(func(w http.ResponseWriter, _ request, _ func() (int, []byte)) {
					w.Header().Set("Location", g.URL)
					http.Error(w, "<html>", code)
				})
				got := newShell(t, g.URL).run(strings.Fields(args + " --timeout 3s")...)
				require.NotZero(t, got.code)
				require.Contains(t, got.stdout+got.stderr, http.StatusText(code))
				require.NotContains(t, got.stdout+got.stderr, "invalid character")
			})
		}
	}
}

func TestSystemSnapshotTakeAsksEachMemberDespiteA502(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.electionTimeout = steadyTimeout
	f.begin(3)
	f.awaitConnections()
	f.must("check") // every member has applied something
	g := newGate(t, f.http(f.leader()))
	for _, path := range []string{api.PathStatus, api.PathAdminSnapshot} {
		g.spoil(path, 1, func(w http.ResponseWriter, _ request, _ func() (int, []byte)) { badGateway(w) })
		out := f.must("snapshot", "take", "--endpoints", g.URL)
		require.Equal(t, 3, strings.Count(out, ": snapshot of index "), out)
	}
}

func TestSnapshotTakeStaysUnknownIfTheServerGoesDown(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	g.spoil(api.PathAdminSnapshot, 1, func(w http.ResponseWriter, _ request, _ func() (int, []byte)) {
		_ = g.Listener.Close()
		g.Config.SetKeepAlivesEnabled(false)
		cut(w)
	})
	got := newShell(t, g.URL).run("snapshot", "take", "--timeout", "3s")
	require.Equal(t, api.ExitUnknown, got.code, got.stdout)
}

// If each round made as many requests as a balancer has servers, the one that works might never get a download.
func TestSnapshotSaveDoesNotFallIntoStepWithABalancer(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	for _, level := range []string{"linearizable", "stale"} {
		for _, servers := range []int{2, 3, 5} {
			for working := range servers {
				g := newGate(t, node.HTTPAddr())
				g.set(func(w http.ResponseWriter, _ request, forward func() (int, []byte)) {
					if n := g.count(""); n == 1 || n%servers == working {
						pass(w, forward)
					} else {
						badGateway(w)
					}
				})
				got := newShell(t, g.URL).run("snapshot", "save", "backup", "--consistency", level, "--timeout", "1m")
				require.Zero(t, got.code, got.stderr)
			}
		}
	}
}

// The survivor of a cluster that has lost its majority will never catch up, so there is nothing to wait for.
func TestStaleBackupRetriesABusyServerThatWasAlreadyBehind(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	g.set(func(w http.ResponseWriter, req request, forward func() (int, []byte)) {
		pass(w, func() (int, []byte) {
			if req.path == api.PathAdminSnapshot && g.count(req.path) <= 5 {
				return api.HTTPStatus(api.StatusBusy), []byte(`{"RespStatus":"Busy","Outcome":"not_applied"}`)
			}
			code, body := forward()
			return code, regexp.MustCompile(`,"AgeMillis":\d+`).ReplaceAll(body, nil)
		})
	})
	got := newShell(t, g.URL).run("snapshot", "save", "backup", "--consistency", "stale", "--timeout", "1m")
	require.Zero(t, got.code, got.stderr)
	require.Contains(t, got.stderr, "may be missing acknowledged writes")
}

func TestSnapshotSaveFindsALateServerBesideAFrozenOne(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	failing, late := newGate(t, node.HTTPAddr()), newGate(t, node.HTTPAddr())
	fail := func(w http.ResponseWriter, _ request, _ func() (int, []byte)) { badGateway(w) }
	failing.spoil(api.PathAdminSnapshot, 1000, fail)
	late.spoil(api.PathStatus, 2, fail)
	got := newShell(t, failing.URL, late.URL, silentServer(t)).run("snapshot", "save", "backup", "--timeout", "1m")
	require.Zero(t, got.code, got.stderr)
}

package main

import (
	"io"
	"net/http"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// A backup during an election waits for the leader, and gives up if none comes. Other errors are
// not retried.
func TestSnapshotSaveWaitsForALeader(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	refuse := func(times int) {
		g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
			if r.path != api.PathAdminSnapshot || g.count(r.path) > times {
				pass(w, forward)
				return
			}
			w.WriteHeader(http.StatusServiceUnavailable)
			io.WriteString(w, `{"RespStatus":"NotLeader","Outcome":"not_applied"}`)
		})
	}
	refuse(3)
	got := s.run("snapshot", "save", "first.snap")
	require.Zero(t, got.code, got.stderr)

	refuse(1000)
	got = s.run("snapshot", "save", "second.snap", "--timeout", "300ms")
	require.Equal(t, 4, got.code)
	require.Contains(t, got.stderr, "nothing was saved")
	require.NoFileExists(t, s.path("second.snap"))

	before := g.count(api.PathAdminSnapshot)
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if r.path != api.PathAdminSnapshot { // the snapshot is empty
			pass(w, forward)
		}
	})
	require.NotZero(t, s.run("snapshot", "save", "third.snap").code)
	require.Equal(t, before+1, g.count(api.PathAdminSnapshot))
}

// A server can know a leader long before it has caught up. Then its stale answers have no age.
func TestStaleCommandsWarnOfAServerThatHasNotCaughtUp(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	require.Zero(t, s.run("put", "k", "v").code)
	check := func(stderr string) {
		for _, args := range [][]string{{"snapshot", "save", "x.snap"}, {"get", "k"}, {"scan"}, {"scan", "--count"}} {
			got := s.run(append(args, "--consistency", "stale")...)
			require.Zero(t, got.code, got.stderr)
			require.Regexp(t, stderr, got.stderr, args)
		}
	}
	check("^$")
	g.set(func(w http.ResponseWriter, _ request, forward func() (int, []byte)) {
		pass(w, func() (int, []byte) {
			code, body := forward()
			return code, regexp.MustCompile(`,"AgeMillis":\d+`).ReplaceAll(body, nil)
		})
	})
	check("warning: .* may not have caught up")
}

package main

import (
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestScanIntoAFileStartsOverWhenItsStateIsLost(t *testing.T) {
	t.Parallel()
	address := startNode(t).HTTPAddr()
	require.Zero(t, newShell(t, address).runWith(numberedRecords(1001), "import").code)
	g := newGate(t, address)
	expired := answerAt(t, api.PathScan, api.StatusScanExpired, `"Outcome":"not_applied"`)
	var pages atomic.Int32
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if r.path == api.PathScan && pages.Add(1) == 2 {
			expired(w, r, forward)
			return
		}
		pass(w, forward)
	})
	s := newShell(t, g.URL)
	contents := func(name string) string {
		text, err := os.ReadFile(s.path(name))
		require.NoError(t, err)
		return string(text)
	}
	redirected := func(before string, args ...string) (code int) {
		file, err := os.Create(s.path("stdout"))
		require.NoError(t, err)
		defer file.Close()
		_, err = file.WriteString(before)
		require.NoError(t, err)
		pages.Store(0)
		return run(t.Context(), s.withFlags(args), strings.NewReader(""), file, t.Output())
	}

	require.Zero(t, redirected("", "export", "--out", s.path("out")))
	require.Contains(t, contents("stdout"), "exported 1001 keys")
	require.Equal(t, s.run("export").stdout, contents("out"))
	for _, args := range [][]string{{"export"}, {"scan", "--all", "-w", "table"}} {
		require.Zero(t, redirected("", args...))
		require.Equal(t, s.run(args...).stdout, contents("stdout"), args)
	}
	require.Equal(t, api.ExitUnavailable, redirected("earlier lines\n", "export"))
	require.True(t, strings.HasPrefix(contents("stdout"), "earlier lines\n"))
}

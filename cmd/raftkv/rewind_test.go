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
	var pages, expiring atomic.Uint64 // page n expires if bit n is set
	expiring.Store(1 << 2)
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if r.path == api.PathScan && expiring.Load()&(1<<pages.Add(1)) != 0 {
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

	for _, bits := range []uint64{1<<2 | 1<<3, 1<<2 | 1<<4 | 1<<6} { // the new first page fails; every attempt fails
		expiring.Store(bits)
		require.Equal(t, api.ExitUnavailable, redirected("", "export"))
		require.Equal(t, 1000, strings.Count(contents("stdout"), "\n"), "the partial output stays")
	}
}

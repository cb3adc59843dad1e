package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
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
		require.Equal(t, 1000, strings.Count(contents("stdout"), "}\n"), "the partial output stays")
	}
}

// The newer state can have fewer keys, and it can be lost too.
func TestRewindLeavesNothingOfTheEarlierOutput(t *testing.T) {
	t.Parallel()
	file, err := os.Create(filepath.Join(t.TempDir(), "out"))
	require.NoError(t, err)
	defer file.Close()
	out := &rewindable{out: file, reset: func() {}}
	for i, text := range []string{"a\nb\nc\n", "a\nb\n", "a\n"} {
		_, err := io.WriteString(out, text)
		require.NoError(t, err)
		got, err := os.ReadFile(file.Name())
		require.NoError(t, err)
		require.Equal(t, text, string(got))
		require.Equal(t, i < maxRewinds, out.rewind())
	}
	require.NoError(t, file.Close())
	_, err = io.WriteString(out, "b\n")
	require.ErrorIs(t, err, os.ErrClosed, "a failed write must end the scan")
}

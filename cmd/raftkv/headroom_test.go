//go:build unix

package main

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHeadroom(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		what               string
		live, withPointers uint64
		percent            int
	}{
		{"before the first collection", 0, 0, 1600},
		{"a small store", 32 * mib, 8 * mib, 200},
		{"large values", 512 * mib, mib, 12},
		{"very many keys", 100_000 * mib, 3000 * mib, 10},
		{"Idempotency-Keys", 300 * mib, 120 * mib, 40},
		{"sessions", 400 * mib, 300 * mib, 75},
		{"garbage with pointers does not count", 300 * mib, 900 * mib, 100},
	} {
		require.Equal(t, c.percent, headroomPercent(c.live, c.withPointers), c.what)
	}
}

// gcPercent asks a server what its GOGC is at the moment.
func gcPercent(f *fleet) int {
	f.t.Helper()
	request, err := http.NewRequestWithContext(f.t.Context(), http.MethodGet, "http://"+f.http(1)+"/metrics", nil)
	require.NoError(f.t, err)
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	require.NoError(f.t, err)
	defer answer.Body.Close()
	metrics, err := io.ReadAll(answer.Body)
	require.NoError(f.t, err)
	found := regexp.MustCompile(`(?m)^go_gc_gogc_percent (\d+)$`).FindSubmatch(metrics)
	require.NotNil(f.t, found)
	percent, err := strconv.Atoi(string(found[1]))
	require.NoError(f.t, err)
	return percent
}

func TestServerSetsItsHeadroomAnew(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1)
	f.env = []string{"GOGC=", "GOMEMLIMIT="}
	f.begin(1)
	first := gcPercent(f)
	require.Greater(t, first, 100)
	for key := 0; gcPercent(f) >= first; key++ {
		require.Less(t, key, 200, "the store has grown, but the headroom is the same")
		require.Zero(t, f.runWith(strings.Repeat("v", 1<<20), "put", strconv.Itoa(key), "-").code)
	}
}

func TestHeadroomYieldsToTheOperator(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		gogc, limit string
		percent     int
	}{{"77", "", 77}, {"", "4GiB", 100}} {
		f := newFleet(t, 1)
		f.env = []string{"GOGC=" + c.gogc, "GOMEMLIMIT=" + c.limit}
		f.begin(1)
		require.Equal(t, c.percent, gcPercent(f), "%+v", c)
	}
}

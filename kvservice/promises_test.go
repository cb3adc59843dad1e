package kvservice

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
)

// requirePageSays checks that a page has these phrases, wherever its lines break.
func requirePageSays(t *testing.T, name string, phrases ...string) {
	t.Helper()
	page, err := os.ReadFile("../docs/" + name)
	require.NoError(t, err)
	text := strings.Join(strings.Fields(string(page)), " ")
	for _, phrase := range phrases {
		assert.True(t, strings.Contains(text, phrase), "%s does not say %q", name, phrase)
	}
}

// Clients rely on the documented limits, so this test compares the page with the constants. Other tests
// use the constants, and would pass with any value.
func TestNumbersOfTheHTTPPage(t *testing.T) {
	limits := api.Limits{}.WithDefaults()
	require.Equal(t, time.Minute, scanIdle)
	require.Equal(t, time.Second, scanGrace)
	require.Equal(t, 4, keptHashes)
	requirePageSays(t, "http.md",
		"for one minute after each page", "keeps the last four hashes",
		fmt.Sprintf("at most %d such states", maxScans),
		fmt.Sprintf("after a second if %d other scans", keptScans),
		fmt.Sprintf("(%d by default, at most %d) and about %d MiB", api.DefaultScanLimit, api.MaxScanLimit, api.MaxScanBytes>>20),
		fmt.Sprintf("a string of at most %d bytes", api.MaxClientIDBytes),
		fmt.Sprintf("1 to %d printable", api.MaxLongIdempotencyKeyBytes),
		fmt.Sprintf("runs up to %d operations", api.MaxBatchOperations),
		fmt.Sprintf("has 1 to %d operations", api.MaxTxnOperations),
		fmt.Sprintf("from %d ms to %d days", api.MinTTLMillis, api.MaxTTLMillis/(24*60*60*1000)),
		fmt.Sprintf("it comes after %d s", maxWatchWait/time.Second),
		fmt.Sprintf("A server holds %d watches", maxWatches),
		fmt.Sprintf("not committed within %d s", New(Config{}).config.RequestTimeout/time.Second),
		fmt.Sprintf("a key over %d KiB, a value over %d MiB, a body over %d MiB", limits.KeyBytes>>10, limits.ValueBytes>>20, limits.BodyBytes>>20),
	)
}

func TestNumbersOfTheSessionsPage(t *testing.T) {
	s := store.DefaultSettings()
	requirePageSays(t, "sessions.md",
		fmt.Sprintf("| capacity for issued IDs | %d,%03d places |", s.Places/1000, s.Places%1000),
		fmt.Sprintf("can be above Acked | %d |", s.Window),
		fmt.Sprintf("of one session | %d KiB |", s.SessionBytes>>10),
		fmt.Sprintf("of all sessions | %d MiB,", s.ResultBytes>>20),
		fmt.Sprintf("| size of a value | %d MiB |", s.ValueBytes>>20),
		fmt.Sprintf("session is kept | %d h |", s.RetentionMillis/(60*60*1000)),
	)
}

func TestRemainingTTLIsReportedOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newUpgraded(t, Config{ID: 1})
		requireStatus(t, s, api.StatusOK, api.PathPut, `{"Key":"a","Value":"1","TTLMillis":60000}`)
		<-time.After(10 * time.Second)
		putKey(s, "b", "2") // advances log time
		require.Contains(t, requireStatus(t, s, api.StatusOK, api.PathGet, `{"Key":"a","WithTTL":true}`), `"TTLMillis":50000`)
		require.NotContains(t, requireStatus(t, s, api.StatusOK, api.PathGet, `{"Key":"a"}`), "TTLMillis")
		require.NotContains(t, requireStatus(t, s, api.StatusOK, api.PathGet, `{"Key":"b","WithTTL":true}`), "TTLMillis")
		require.Contains(t, requireStatus(t, s, api.StatusOK, api.PathScan, `{"Prefix":"","WithTTL":true}`),
			`[{"Key":"a","Value":"1","Version":1,"TTLMillis":50000},{"Key":"b","Value":"2","Version":2}]`)

		requireStatus(t, s, api.StatusBadRequest, api.PathGet, `{"Key":"a","WithTTL":true,"Consistency":"log"}`)
		requireStatus(t, s, api.StatusBadRequest, api.PathWatch, `{"Key":"a","WithTTL":true}`)
		requireStatus(t, s, api.StatusBadRequest, api.PathBatch, `{"Operations":[{"Get":{"Key":"a","WithTTL":true}}]}`)
	})
}

func TestScanOfKeysOnlyAndCountOnly(t *testing.T) {
	s, _ := newInstant(t, nil)
	for _, key := range []string{"a/1", "a/2", "a/3", "b"} {
		putKey(s, key, "v")
	}
	require.Contains(t, requireStatus(t, s, api.StatusOK, api.PathScan, `{"Prefix":"b","KeysOnly":true}`), `[{"Key":"b","Value":"","Version":4}]`)
	counted := requireStatus(t, s, api.StatusOK, api.PathScan, `{"Prefix":"a/","After":"a/1","CountOnly":true}`)
	require.Contains(t, counted, `"Count":2`)
	require.NotContains(t, counted, `"Key"`)
	for _, other := range []string{`"Limit":1`, `"KeysOnly":true`, `"WithTTL":true`} {
		requireStatus(t, s, api.StatusBadRequest, api.PathScan, `{"Prefix":"","CountOnly":true,`+other+`}`)
	}
}

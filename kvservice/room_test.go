package kvservice

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
)

func putOfSize(key string, bytes int) string {
	return fmt.Sprintf(`{"Key":%q,"Value":%q}`, key, strings.Repeat("v", bytes))
}

func TestRepetitionGetsItsResultFromAFullStore(t *testing.T) {
	const limit = 50_000
	for _, write := range []struct{ name, path, body, key string }{
		{"key", api.PathAdd, `{"Key":"n","Amount":-10}`, "order-1"},
		{"session", api.PathAdd, `{"Key":"n","Amount":-10,"ClientID":"c","RequestID":1}`, ""},
		{"transaction", api.PathTxn, `{"Operations":[{"Add":{"Key":"n","Amount":-10}}]}`, "order-1"},
		{"batch with a key", api.PathBatch, `{"Operations":[{"Add":{"Key":"n","Amount":-10}}]}`, "order-1"},
		{"batch", api.PathBatch, `{"Operations":[{"Add":{"Key":"n","Amount":-10,"ClientID":"c","RequestID":1}}]}`, ""},
	} {
		for _, short := range []string{"memory", "disk"} {
			t.Run(write.name+"/"+short, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, r := newUpgraded(t, Config{ID: 1, MemoryBytes: limit})
					send := func() string {
						if write.key == "" {
							return requireStatus(t, s, api.StatusOK, write.path, write.body)
						}
						w := postKeyed(s, write.path, write.key, write.body)
						require.Equal(t, http.StatusOK, w.Code, w.Body.String())
						return w.Header().Get(api.HeaderIdempotentReplayed) + w.Body.String()
					}
					send()
					withRoom := send()
					if r.full = short == "disk"; !r.full {
						requireStatus(t, s, api.StatusOK, api.PathPut, putOfSize("large", limit))
					}
					<-time.After(roomCheck)
					require.Contains(t, postKeyed(s, api.PathPut, "new", putOfSize("x", 1)).Body.String(), `"DiskFull","Outcome":"not_applied"`)
					require.Equal(t, withRoom, send())
					require.Equal(t, "-10", s.replica.Store().Get("n").Value)
				})
			})
		}
	}
}

func TestFullStoreDoesNotDenyAPartOfABatch(t *testing.T) {
	s, _ := newUpgraded(t, Config{ID: 1, MemoryBytes: 1000})
	const first = `{"Key":"a","Value":"1","ClientID":"c","RequestID":1}`
	requireStatus(t, s, api.StatusOK, api.PathPut, first)
	requireStatus(t, s, api.StatusOK, api.PathPut, putOfSize("large", 1000))
	require.Contains(t, requireStatus(t, s, api.StatusDiskFull, api.PathBatch,
		`{"Operations":[{"Put":`+first+`},{"Put":{"Key":"b","Value":"2","ClientID":"c","RequestID":2}}]}`), `"Outcome":"unknown"`)

	// The delete would open the session, so the put is not a retry.
	require.Contains(t, requireStatus(t, s, api.StatusDiskFull, api.PathBatch,
		`{"Operations":[{"Delete":{"Key":"z","ClientID":"d","RequestID":1}},{"Put":{"Key":"b","Value":"2","ClientID":"d","RequestID":2}}]}`),
		`"Outcome":"not_applied"`)
}

// If refusals entered the log, clients that keep retrying would fill the rest of the disk.
func TestRefusalsDoNotGrowTheLog(t *testing.T) {
	s, r := newUpgraded(t, Config{ID: 1, MemoryBytes: 1000})
	requireStatus(t, s, api.StatusOK, api.PathPut, putOfSize("large", 1000))
	before := r.submits
	for i := range 20 {
		require.Equal(t, http.StatusInsufficientStorage, postKeyed(s, api.PathPut, fmt.Sprint("order-", i), putOfSize("x", 1)).Code)
	}
	require.Equal(t, before+1, r.submits)
}

func TestStoreFullOfSessionsRecoversByItsAdvice(t *testing.T) {
	for _, remedy := range []string{"wait until they expire", "raftkv session close"} {
		synctest.Test(t, func(t *testing.T) {
			s, _ := newUpgraded(t, Config{ID: 1, MemoryBytes: 20_000})
			n := 0
			for postKeyed(s, api.PathPut, fmt.Sprint("order-", n), putOfSize("x", 1)).Code == http.StatusOK {
				n++
			}
			refusal := requireStatus(t, s, api.StatusDiskFull, api.PathPut, putOfSize("x", 1))
			require.Contains(t, refusal, remedy)
			require.NotContains(t, refusal, "delete keys")
			if remedy == "raftkv session close" {
				requireStatus(t, s, api.StatusOK, api.PathSessionClose, `{"IdempotencyKey":"order-0"}`)
			} else {
				<-time.After(time.Duration(store.DefaultSettings().RetentionMillis) * time.Millisecond)
				s.locked(func() { s.replica.Tick(s.now()) })
				synctest.Wait()
			}
			requireStatus(t, s, api.StatusOK, api.PathPut, putOfSize("x", 1))
		})
	}
}

// The settings of this store allow more cached results than fit into its memory, as if the cluster had
// been created with more memory.
func TestResultsAloneDoNotFillTheStore(t *testing.T) {
	const limit = 200_000
	s, _ := newUpgraded(t, Config{ID: 1, MemoryBytes: limit})
	for i := range 30 {
		w := postKeyed(s, api.PathPut, fmt.Sprint("edit-", i), putOfSize("config", limit/20))
		require.Equal(t, http.StatusOK, w.Code, "results alone do not fill a store: %s", w.Body)
	}
	require.Greater(t, s.replica.Store().Memory().Results, uint64(limit))
}

func TestFullStoreRenewsOnlyTheLifetimesThatItHas(t *testing.T) {
	s, _ := newUpgraded(t, Config{ID: 1, MemoryBytes: 1000})
	requireStatus(t, s, api.StatusOK, api.PathPut, `{"Key":"lock","Value":"","TTLMillis":60000}`)
	requireStatus(t, s, api.StatusOK, api.PathPut, putOfSize("large", 1000))
	const first, again = `{"Key":"large","IfVersion":2,"TTLMillis":60000}`, `{"Key":"lock","IfVersion":1,"TTLMillis":60000}`
	before := s.replica.Store().Bytes()
	require.Contains(t, requireStatus(t, s, api.StatusDiskFull, api.PathRenew, first), "delete keys")
	requireStatus(t, s, api.StatusDiskFull, api.PathTxn, `{"Operations":[{"Renew":`+again+`},{"Renew":`+first+`}]}`)
	requireStatus(t, s, api.StatusOK, api.PathRenew, again)
	requireStatus(t, s, api.StatusOK, api.PathTxn, `{"Operations":[{"Renew":`+again+`}]}`)
	requireStatus(t, s, api.StatusConditionFailed, api.PathRenew, `{"Key":"lost","IfVersion":1,"TTLMillis":60000}`)
	require.Equal(t, before, s.replica.Store().Bytes())
}

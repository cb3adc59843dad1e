package kvclient

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestScanOnASlowOrSilentServer(t *testing.T) {
	const keeper, other = "http://127.0.0.1:1", "http://127.0.0.1:2" // never dialled
	for name, test := range map[string]struct {
		pageTakes, statusTakes time.Duration // on the keeper
		keysChanged            bool

		wantServer    string // "" if the scan expires
		wantAfter     time.Duration
		wantOtherAsks int32
	}{
		"frozen": {
			pageTakes: time.Hour, statusTakes: time.Hour,
			wantServer: other, wantAfter: 2 * time.Second, wantOtherAsks: 1,
		},
		"a large page on a slow link": {
			pageTakes:  20 * time.Second,
			wantServer: keeper, wantAfter: 20 * time.Second,
		},
		"paused, and no other server can continue": {
			pageTakes: 20 * time.Second, statusTakes: 20 * time.Second, keysChanged: true,
			wantServer: keeper, wantAfter: 20 * time.Second, wantOtherAsks: 1,
		},
		"frozen, and no other server can continue": {
			pageTakes: time.Hour, statusTakes: time.Hour, keysChanged: true,
			wantAfter: 30 * time.Second, wantOtherAsks: 2,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var otherAsks atomic.Int32
				c := New([]string{keeper, other})
				c.send = func(ctx context.Context, endpoint string, op operation) attempt {
					takes := test.pageTakes
					if op.path == api.PathStatus {
						takes = test.statusTakes
					}
					if endpoint == other {
						otherAsks.Add(1)
						if test.keysChanged {
							return judged(api.Refuse(api.StatusScanExpired, "not here"))
						}
					} else if !sleep(ctx, takes) {
						return lost()
					}
					return judged(&api.ScanResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied})
				}
				began := time.Now()
				page, err := c.Scan(t.Context(), Scan{At: 7, After: "a", Server: keeper})
				if test.wantServer == "" {
					var refusal *StatusError
					require.ErrorAs(t, err, &refusal)
					require.Equal(t, api.StatusScanExpired, refusal.Status)
				} else {
					require.NoError(t, err)
				}
				require.Equal(t, test.wantServer, page.Server)
				require.Equal(t, test.wantAfter, time.Since(began).Truncate(time.Second))
				require.Equal(t, test.wantOtherAsks, otherAsks.Load())
				require.NoError(t, c.Close())
			})
		})
	}
}

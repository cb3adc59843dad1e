package kvclient

import (
	"encoding/json/v2"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// Quick pages say nothing about the next one. If its values are much longer, a longer page would miss its deadline.
func TestScanAllKeepsTheLengthOfItsPages(t *testing.T) {
	const keys = 5 * api.DefaultScanLimit
	synctest.Test(t, func(t *testing.T) {
		client, _ := servePipes(t, func(w http.ResponseWriter, r *http.Request) {
			var request api.ScanRequest
			assert.NoError(t, json.UnmarshalRead(r.Body, &request))
			assert.Zero(t, request.Limit)
			last, _ := strconv.Atoi(request.After) // 0 for the first page
			end := min(last+api.DefaultScanLimit, keys)
			page := &api.ScanResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied}
			for key := last + 1; key <= end; key++ {
				page.Items = append(page.Items, api.Item{Key: strconv.Itoa(key)})
			}
			if end < keys {
				page.Next = strconv.Itoa(end)
			}
			writeAnswer(w, page)
		}, "a:1")
		seen := 0
		for item, err := range client.ScanAll(t.Context(), Scan{}) {
			require.NoError(t, err)
			seen++
			require.Equal(t, strconv.Itoa(seen), item.Key)
		}
		require.Equal(t, keys, seen)
	})
}

package kvclient

import (
	"cmp"
	"encoding/json/v2"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestScanAllLengthensItsPagesOnlyWhileTheyAreQuick(t *testing.T) {
	for name, c := range map[string]struct {
		keys, limit int
		link, loop  time.Duration // for each key
		slowFrom    int           // the first key that takes this time
		want        []int
	}{
		"fast":              {keys: 3500, want: []int{100, 200, 400, 800, 1000, 1000}},
		"a given limit":     {keys: 150, limit: 50, want: []int{50, 50, 50}},
		"a slow link":       {keys: 300, link: 5 * time.Millisecond, want: []int{100, 100, 100}},
		"a slow loop":       {keys: 300, loop: 100 * time.Millisecond, want: []int{100, 100, 100}},
		"a loop slows down": {keys: 800, loop: time.Second, slowFrom: 300, want: []int{100, 200, 400, 100, 100, 100, 100}},
		"late in a page":    {keys: 800, loop: time.Second, slowFrom: 599, want: []int{100, 200, 400, 150, 100}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var limits []int
				client, _ := servePipes(t, func(w http.ResponseWriter, r *http.Request) {
					var request api.ScanRequest
					assert.NoError(t, json.UnmarshalRead(r.Body, &request))
					limit := cmp.Or(request.Limit, api.DefaultScanLimit)
					limits = append(limits, limit)
					time.Sleep(time.Duration(limit) * c.link)
					last, _ := strconv.Atoi(request.After) // 0 for the first page
					page := &api.ScanResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied}
					for key := last + 1; key <= min(last+limit, c.keys); key++ {
						page.Items = append(page.Items, api.Item{Key: strconv.Itoa(key)})
					}
					if last+limit < c.keys {
						page.Next = strconv.Itoa(last + limit)
					}
					writeAnswer(w, page)
				}, "a:1")
				seen := 0
				for item, err := range client.ScanAll(t.Context(), Scan{Limit: c.limit}) {
					require.NoError(t, err)
					seen++
					require.Equal(t, strconv.Itoa(seen), item.Key)
					if seen > c.slowFrom {
						time.Sleep(c.loop)
					}
				}
				require.Equal(t, c.keys, seen)
				require.Equal(t, c.want, limits)
			})
		})
	}
}

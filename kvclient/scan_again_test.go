package kvclient

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestEachLoopOverScanAllBeginsAtTheFirstKey(t *testing.T) {
	c, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		var request api.ScanRequest
		assert.NoError(t, json.NewDecoder(r.Body).Decode(&request))
		page := &api.ScanResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Age: api.Age{AppliedIndex: 7}}
		if request.After == "" {
			assert.Zero(t, request.At, "a new loop reads the newest state")
			page.Items, page.Next = []api.Item{{Key: "a"}}, "a"
		} else {
			page.Items = []api.Item{{Key: "b"}}
		}
		writeAnswer(w, page)
	})
	all := c.ScanAll(t.Context(), Scan{Limit: 1})
	for loop := range 2 {
		var keys []string
		for item, err := range all {
			require.NoError(t, err)
			keys = append(keys, item.Key)
		}
		require.Equal(t, []string{"a", "b"}, keys, "loop %d", loop)
	}
}

package kvservice

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestRedirectInPlaceOfForwarding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, _ := newInstant(t, nil)
		s, _ := followerOf(t, leader)
		w := postKeyed(s, "/put/?redirect", "k", `{"Key":"x","Value":"1"}`)
		require.Equal(t, http.StatusTemporaryRedirect, w.Code)
		require.Equal(t, "http://two:80/put", w.Header().Get("Location"))
		require.Contains(t, w.Body.String(), `"RespStatus":"NotLeader","Outcome":"not_applied","Leader":2`)
		require.Contains(t, scrape(t, leader), "raftkv_idempotency_keys 0\n")

		require.Equal(t, http.StatusOK, postKeyed(leader, "/put?redirect", "k", `{"Key":"x","Value":"1"}`).Code)
		require.Contains(t, scrape(t, leader), "raftkv_idempotency_keys 1\n")
	})
}

func TestConfigurationChangedNamesTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serve(t)
		answer := requireStatus(t, s, api.StatusConfigurationChanged, api.PathAdminMembers, `{"Expected":9,"Remove":[3]}`)
		require.Contains(t, answer, `"Leader":1,"LeaderHTTP":"one:80"`)
	})
}

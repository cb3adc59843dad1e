package kvclient

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestSpacesAroundAnAddressAreIgnored(t *testing.T) {
	for list, want := range map[string][]string{
		"a:1, b:2":            {"http://a:1", "http://b:2"},
		" http://a:1/ ,b:2\n": {"http://a:1", "http://b:2"},
		"a:1, https://b:2":    {"https://a:1", "https://b:2"},
	} {
		c := New(strings.Split(list, ","))
		require.Equal(t, want, c.Endpoints(), "%q", list)
		require.NoError(t, c.Close())
	}
}

func TestSpacesAroundTheAddressOfOneServerAreIgnored(t *testing.T) {
	c, server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		writeAnswer(w, &api.StatusResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, ID: 2})
	})
	status, err := c.Status(t.Context(), " "+server.URL)
	require.NoError(t, err)
	require.EqualValues(t, 2, status.ID)
}

package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// advertisingServer1 starts three servers, of which the third has a different state, and returns their addresses.
// The function advertise derives the address that a member advertises from server 1's address.
func advertisingServer1(t *testing.T, advertise func(id uint64, first string) string) (addresses []string) {
	t.Helper()
	var members []api.Member
	var servers []*httptest.Server
	for i, hash := range []string{"a", "a", "b"} {
		id := uint64(i + 1)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			var answer api.Response
			switch req.URL.Path {
			case api.PathStatus:
				answer = &api.StatusResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, ID: id}
			case api.PathAdminMembers:
				answer = &api.MembersResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Members: members}
			default:
				answer = &api.HashResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Index: 7, Hash: strings.Repeat(hash, 64)}
			}
			body, err := api.Encode(answer)
			assert.NoError(t, err)
			_, _ = w.Write(body) // the command may have ended
		}))
		servers, addresses = append(servers, server), append(addresses, server.Listener.Addr().String())
		members = append(members, api.Member{ID: id, HTTP: advertise(id, addresses[0])})
	}
	for _, server := range servers {
		server.Start()
		t.Cleanup(server.Close)
	}
	return addresses
}

func TestCheckTakesNoServerForAnother(t *testing.T) {
	for name, c := range map[string]struct {
		advertise func(id uint64, first string) string
		says      string
	}{
		"one address": {func(_ uint64, first string) string { return first }, "several members advertise 127.0.0.1:"},
		"one address in three spellings": {
			func(id uint64, first string) string {
				return strings.Replace(first, ":", ":"+strings.Repeat("0", int(id-1)), 1)
			},
			"servers 2, 3 did not answer (server 1 responds at 127.0.0.1:0",
		},
	} {
		t.Run(name, func(t *testing.T) {
			addresses := advertisingServer1(t, c.advertise)
			got := newShell(t, addresses[0]).run("check")
			require.Equal(t, api.ExitUnavailable, got.code, got.stdout)
			require.Contains(t, got.stderr, c.says)
			require.Contains(t, got.stderr, "--endpoints")

			got = newShell(t, addresses...).run("check")
			require.Equal(t, api.ExitRefused, got.code, got.stdout)
			require.Contains(t, got.stderr, "the servers differ at index 7: server 3")

			got = newShell(t, addresses[0], addresses[1], "127.0.0.1:0").run("check")
			require.Equal(t, api.ExitUnavailable, got.code, got.stdout)
			require.Contains(t, got.stderr, "the others, servers 1, 2, have the same state")
		})
	}
}

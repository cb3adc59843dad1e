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

// publishedPort returns the endpoint of a server with this hash, in a cluster of three whose
// members advertise an address that the command cannot reach.
func publishedPort(t *testing.T, id uint64, hash string) string {
	t.Helper()
	const inside = "127.0.0.1:0" // no server can listen there
	members := []api.Member{{ID: 1, HTTP: inside}, {ID: 2, HTTP: inside}, {ID: 3, HTTP: inside}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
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
		_, _ = w.Write(body) // the command can have ended
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestCheckFromOutsideTheServersNetwork(t *testing.T) {
	one, two, three := publishedPort(t, 1, "a"), publishedPort(t, 2, "a"), publishedPort(t, 3, "a")
	for name, c := range map[string]struct {
		endpoints []string
		code      int
		says      string
	}{
		"all the same": {[]string{three, one, two}, 0, "servers 1, 2, 3 have the same state"},
		"one differs":  {[]string{publishedPort(t, 3, "b"), one, two}, 1, "the servers differ at index 7: server 3"},
		"one is away":  {[]string{one, two, "localhost:0"}, 4, "the others, servers 1, 2, have the same state"},
		// Such endpoints can be load balancers. Then the hash could be that of any server.
		"one endpoint":   {[]string{one}, 4, "no member is responding"},
		"a server twice": {[]string{one, two, publishedPort(t, 2, "a")}, 4, "no member is responding"},
	} {
		t.Run(name, func(t *testing.T) {
			got := newShell(t, c.endpoints...).run("check")
			require.Equal(t, c.code, got.code, got.stderr)
			require.Contains(t, got.stdout+got.stderr, c.says)
		})
	}
}

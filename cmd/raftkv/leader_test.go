package main

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// Only a transfer without an id begins with a read. If that read finds no leader, the command must still say why.
func TestTransferReadsFirstOnlyWithoutAnID(t *testing.T) {
	var reads atomic.Int64
	follower := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path == api.PathAdminMembers {
			reads.Add(1)
		}
		body, err := api.Encode(api.Refuse(api.StatusNotLeader, "this server does not lead"))
		assert.NoError(t, err)
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = w.Write(body) // the command can have ended
	}))
	defer follower.Close()
	s := newShell(t, follower.URL)

	s.run("leader", "transfer", "2", "--timeout", "200ms")
	require.Zero(t, reads.Load())

	got := s.run("leader", "transfer", "--timeout", "300ms")
	require.Equal(t, 4, got.code, got.stderr)
	require.Contains(t, got.stderr, "last attempt: ")
}

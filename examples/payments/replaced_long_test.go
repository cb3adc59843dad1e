//go:build long

package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice/kvtest"
	"raftkv/raft"
)

func TestSystemServiceExitsWhenAnotherClusterAnswers(t *testing.T) {
	old, other := kvtest.Start(t), kvtest.Start(t)
	var behind atomic.Pointer[kvtest.Cluster]
	behind.Store(old)
	address := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: behind.Load().Addrs()[0]})
	}})
	defer address.Close()
	s := newShop(t, []string{address.Listener.Addr().String()})
	require.Equal(t, http.StatusOK, s.charge("first", `{"amount": 1}`).status)

	for id := range raft.ServerID(3) {
		old.Crash(id + 1)
	}
	behind.Store(other)
	require.Zero(t, s.post("second", `{"amount": 1}`).status, "the service must exit instead of answering 503 forever")
	require.EqualError(t, s.process.Wait(), "exit status 1")
}

package kvservice

import (
	"fmt"

	"github.com/valyala/fasthttp"

	"raftkv/api"
)

// You can skip this file. It keeps programs working that were written for an earlier release.

// This metric is deprecated in favour of raftkv_session_places.
var gaugeIdempotencyKeys = gauge("raftkv_idempotency_keys",
	`Idempotency-Keys that are remembered. Deprecated: use raftkv_session_places{kind="key"}.`)

// redirect answers a request that has the URL parameter ?redirect with an HTTP redirect to the leader,
// if the leader is another server and its address is known. The header Raft-Leader is the newer way to
// find the leader. A request to take a snapshot is never redirected, because it is meant for the server
// that was asked.
func (s *KVService) redirect(out *fasthttp.RequestCtx, r *request) (a answerBytes, redirected bool) {
	if !r.query.Has("redirect") || !out.IsPost() || r.endpoint.path == api.PathAdminSnapshot {
		return a, false
	}
	leader, elsewhere := s.leaderElsewhere(r)
	if !elsewhere || s.config.HTTPAddrOf(leader) == "" {
		return a, false
	}
	scheme := "http://"
	if s.config.TLS != nil {
		scheme = "https://"
	}
	location := scheme + s.config.HTTPAddrOf(leader) + r.endpoint.path
	out.Response.Header.Set("Location", location)
	a = encode(s.refuse(api.StatusNotLeader, fmt.Sprintf("server %d leads; ask it at %s", leader, location)))
	a.Code = fasthttp.StatusTemporaryRedirect
	return a, true
}

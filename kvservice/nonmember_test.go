package kvservice

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestSystemNonMemberAnswersNoStaleRead(t *testing.T) {
	s := newSystem(t)
	s.insist(1, api.PathPut, `{"Key":"k","Value":"old"}`)
	const get = `{"Key":"k","Consistency":"stale"}`
	requireRefusals := func(when string) {
		t.Helper()
		for path, body := range map[string]string{api.PathGet: get, api.PathScan: `{"Prefix":"","Consistency":"stale"}`} {
			_, answer := s.post(4, path, body)
			require.Contains(t, answer, `"RespStatus":"NotLeader"`, "%s %s", path, when)
		}
		resp, err := s.client.Get("http://" + s.nodes[4].HTTPAddr() + api.PathAdminSnapshot + "?consistency=stale")
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusServiceUnavailable, resp.StatusCode, "a backup %s", when)
	}
	s.join(4)
	requireRefusals("before it is added")

	s.change(1, `"Add":[{"ID":4,"Raft":%q}]}`, s.nodes[4].RaftAddr())
	s.eventually("a learner answers", func() bool {
		_, answer := s.post(4, api.PathGet, get)
		return strings.Contains(answer, `"Value":"old"`)
	})

	s.change(1, `"Remove":[4]}`)
	s.eventually("server 4 learns of its removal", func() bool { return len(s.status(4).Configuration.Learners) == 0 })
	requireRefusals("after its removal")
}

package front

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/valyala/fasthttp"

	"raftkv/internal/bench/peers/internal/kv"
)

type follower struct{ *kv.Machine }

func (follower) Leads() bool { return false }

func (f follower) Get(key string) (string, bool, error) {
	value, found := f.Machine.Get(key)
	return value, found, nil
}

func TestFastFrontDoesTheWork(t *testing.T) {
	handle := fastHandler(follower{kv.New()})
	for _, c := range []struct {
		path, body string
		code       int
		answer     string
	}{
		{"/put", `{"key":"x","value":"1","client_id":9,"request_id":1}`, 200, `{"ok":true,"found":false}`},
		{"/put", `{"key":"x","value":"2","client_id":9,"request_id":1}`, 200, `{"ok":true,"found":false,"duplicate":true}`},
		{"/get", `{"key":"x"}`, 200, `{"ok":true,"found":true,"value":"1"}`},
		{"/batch", `[{"key":"x","value":"3","client_id":9,"request_id":2},{"key":"y","value":"4","client_id":9,"request_id":3}]`, 200, `"ok":true`},
		{"/get", `{"key":"y"}`, 200, `"value":"4"`},
		{"/put", `{`, 400, "cannot read"},
		{"/nothing", ``, 400, "no path"},
		{"/leader", ``, 421, "does not lead"},
		{"/metrics", ``, 200, "snapshots_total 0"},
	} {
		var request fasthttp.RequestCtx
		request.Request.SetRequestURI(c.path)
		request.Request.SetBodyString(c.body)
		handle(&request)
		require.Equal(t, c.code, request.Response.StatusCode(), c.path)
		require.Contains(t, string(request.Response.Body()), c.answer)
	}
}

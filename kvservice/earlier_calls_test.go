package kvservice

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/raft"
)

// A proxy damages the second call with an Idempotency-Key. The server's BadRequest says nothing about
// the first call, which was applied. The field Damaged says so.
func TestSystemDamagedCallDoesNotDenyAnEarlierOne(t *testing.T) {
	t.Parallel()
	l := newLone(t, defaultTimeouts)
	address, order := l.nodes[1].HTTPAddr(), kvclient.WithIdempotencyKey("order-1")
	direct := kvclient.New([]string{address})
	defer direct.Close()
	_, err := direct.Add(t.Context(), "paid", 10, order)
	require.NoError(t, err)

	for name, damage := range map[string]func(string) string{
		"body cut off":    func(r string) string { return r[:len(r)-1] },
		"headers cut off": func(r string) string { return r[:30] },
		"two lengths":     func(r string) string { return strings.Replace(r, "\r\n", "\r\nTransfer-Encoding: chunked\r\n", 1) },
		"an origin":       func(r string) string { return strings.Replace(r, "\r\n", "\r\nOrigin: http://proxy.example\r\n", 1) },
		"another host":    func(r string) string { return strings.Replace(r, "localhost", "proxy.example", 1) },
	} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			answer := httptest.NewRecorder()
			assert.NoError(t, relay(answer, address, damage(rawPost(r.URL.Path, string(body)))), name)
			assert.Contains(t, answer.Body.String(), `"Damaged":true`, name)
			w.WriteHeader(answer.Code)
			_, _ = answer.Body.WriteTo(w)
		}))
		kv := kvclient.New([]string{proxy.URL})
		_, err := kv.Add(t.Context(), "paid", 10, order)
		kv.Close()
		proxy.Close()
		require.ErrorContains(t, err, string(api.StatusBadRequest), name)
		require.ErrorAs(t, err, new(*kvclient.UnknownError), name)
	}

	whole := httptest.NewRecorder()
	require.NoError(t, relay(whole, address, rawPost(api.PathAdd, `{"Key":"paid"`)))
	require.Equal(t, http.StatusBadRequest, whole.Code)
	require.NotContains(t, whole.Body.String(), "Damaged", "the whole request has arrived, and its JSON is wrong")
}

// relay sends these bytes to a server, closes the sending side, and passes the answer on.
func relay(w http.ResponseWriter, address, request string) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, _ = io.WriteString(conn, request) // after an error there is no answer either
	_ = conn.(*net.TCPConn).CloseWrite()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	w.WriteHeader(response.StatusCode)
	_, err = io.Copy(w, response.Body)
	return err
}

// A full store cannot record in its session table that it has refused a write, so a delayed earlier
// call can still be applied. Package kvclient therefore promises less here: the error warns of the
// earlier call, and a retry with the same key gets the result of that call.
func TestSystemFullStoreCannotStopADelayedCall(t *testing.T) {
	t.Parallel()
	n, err := Start(NodeConfig{
		ID: 1, Data: t.TempDir(), HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0",
		Members: map[raft.ServerID]string{1: "127.0.0.1:1"}, MemoryBytes: 20_000,
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Stop()) }()
	kv, ctx, order := kvclient.New([]string{n.HTTPAddr()}), t.Context(), kvclient.WithIdempotencyKey("order-1")
	defer kv.Close()
	_, err = kv.Put(ctx, "large", strings.Repeat("v", 20_000))
	require.NoError(t, err)

	_, err = kv.Append(ctx, "paid", "10", order)
	require.ErrorContains(t, err, "not applied so far: DiskFull")
	require.ErrorContains(t, err, "can still be applied, so retry only with the same key")
	require.NotErrorAs(t, err, new(*kvclient.UnknownError))

	_, err = kv.Delete(ctx, "large")
	require.NoError(t, err)
	delayed := strings.Replace(rawPost(api.PathAppend, `{"Key":"paid","Value":"10"}`), "\r\n", "\r\nIdempotency-Key: order-1\r\n", 1)
	require.NoError(t, relay(httptest.NewRecorder(), n.HTTPAddr(), delayed))
	result, err := kv.Append(ctx, "paid", "10", order)
	require.NoError(t, err)
	require.True(t, result.Duplicate, "the delayed call was applied")
}

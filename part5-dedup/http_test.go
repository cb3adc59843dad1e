package part5

// These tests check the promises of kvservice/handlers.go. One real service runs in virtual time, and the test
// plays its clients and its Raft.

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest/rig"
	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/kvservice"
)

// httpFixture is a service whose commands are committed only when the test says so.
type httpFixture struct {
	t                  *testing.T
	kvs                *kvservice.KVService
	listener           rig.Listener
	submitted, commits chan raft.CommitEntry
	lastIndex          atomic.Uint64
	clients            int
}

func newHTTPFixture(t *testing.T, log func(string, ...any)) *httpFixture {
	f := &httpFixture{t: t, listener: make(rig.Listener, 1), submitted: make(chan raft.CommitEntry, 8), commits: make(chan raft.CommitEntry, 8)}
	f.kvs = kvservice.New(1, f, f.commits)
	f.kvs.Log = log
	f.kvs.ServeHTTP(f.listener)
	t.Cleanup(f.stop)
	return f
}

func (f *httpFixture) Submit(command []byte) (raft.Index, raft.Term, error) {
	index := raft.Index(f.lastIndex.Add(1))
	f.submitted <- raft.CommitEntry{Index: index, Term: 1, Command: command}
	return index, 1, nil
}

func (f *httpFixture) commit() {
	for len(f.submitted) > 0 {
		f.commits <- <-f.submitted
	}
	synctest.Wait()
}

func (f *httpFixture) stop() {
	f.t.Helper()
	rig.Wait(f.t, "Shutdown to end all of the service's goroutines", f.kvs.Shutdown)
}

// send writes text on a new connection, and waits until the service is idle.
func (f *httpFixture) send(text string) net.Conn {
	f.t.Helper()
	conn := f.listener.Dial()
	f.t.Cleanup(func() { _ = conn.Close() })
	require.NoError(f.t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err := io.WriteString(conn, text)
	require.NoError(f.t, err, "the service must accept a connection and read the request")
	synctest.Wait()
	return conn
}

// post sends a request from a new client. fields is a JSON object without its braces.
func (f *httpFixture) post(route, fields string) net.Conn {
	f.t.Helper()
	return f.postAs("application/json", route, fields)
}

func (f *httpFixture) postAs(contentType, route, fields string) net.Conn {
	f.t.Helper()
	f.clients++
	body := fmt.Sprintf(`{%s,"ClientID":%d,"RequestID":1}`, fields, f.clients)
	return f.send(fmt.Sprintf("POST /%s HTTP/1.0\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s", route, contentType, len(body), body))
}

// response checks the status code of the response on conn, and returns its body.
func (f *httpFixture) response(conn net.Conn, code int) string {
	f.t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(f.t, err, "the service must respond to every request")
	body, err := io.ReadAll(resp.Body)
	require.NoError(f.t, err, "the response is incomplete")
	require.NoError(f.t, resp.Body.Close())
	require.Equal(f.t, code, resp.StatusCode, "this response has the wrong HTTP status code: %s", body)
	if code == http.StatusOK {
		require.Equal(f.t, "application/json", resp.Header.Get("Content-Type"), "the response must be labelled as JSON")
	}
	return string(body)
}

func TestHTTPWritesAreAnsweredAndLogged(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		var logged string
		f := newHTTPFixture(t, func(format string, args ...any) { logged += fmt.Sprintf(format+"\n", args...) })
		for i, step := range []struct{ route, fields, before, after string }{
			{"put", `"Value":"a"`, "", "a"},
			{"append", `"Value":"b"`, "a", "ab"},
			{"cas", `"CompareValue":"a","Value":"c"`, "ab", "ab"},
			{"cas", `"CompareValue":"ab","Value":"c"`, "ab", "c"},
			{"put", `"Value":"d"`, "c", "d"},
		} {
			conn := f.post(step.route, `"Key":"x",`+step.fields)
			f.commit()
			require.JSONEq(t, fmt.Sprintf(`{"RespStatus":"OK","KeyFound":%t,"PrevValue":%q}`, i > 0, step.before), f.response(conn, http.StatusOK),
				"once committed, %s %s must return the key's previous value", step.route, step.fields)
			require.Regexp(t, fmt.Sprintf(`\[kv 1\] entry %d, term 1: %s "x" .*before %q, after %q`, i+1, step.route, step.before, step.after), logged,
				"%s %s must leave the value %q, and the log line must say so", step.route, step.fields, step.after)
		}
	})
}

func TestHTTPConcurrentGetsReturnTheirOwnValues(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newHTTPFixture(t, nil)
		f.post("put", `"Key":"x","Value":"1"`)
		x, y := f.post("get", `"Key":"x"`), f.post("get", `"Key":"y"`)
		f.commit()
		const rule = "each of two concurrent gets must return the value of its own key"
		require.JSONEq(t, `{"RespStatus":"OK","KeyFound":true,"Value":"1"}`, f.response(x, http.StatusOK), rule)
		require.JSONEq(t, `{"RespStatus":"OK","KeyFound":false,"Value":""}`, f.response(y, http.StatusOK), rule)
	})
}

func TestHTTPBadRequestDoesNothing(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newHTTPFixture(t, nil)
		for _, route := range []string{"get", "put", "append", "cas"} {
			for _, conn := range []net.Conn{f.post(route, `"Kee":"x"`), f.postAs("text/plain", route, `"Key":"x"`)} {
				require.Zero(t, len(f.submitted), "a %s with an unknown field or the wrong Content-Type must not reach the log", route)
				require.Regexp(t, `^bad request.*\n$`, f.response(conn, http.StatusBadRequest), "a bad %s must get an error and no result", route)
			}
		}
	})
}

func TestHTTPStalledClientIsDisconnected(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newHTTPFixture(t, nil)
		const unfinished = "POST /put HTTP/1.0\r\n"
		_, err := io.ReadAll(f.send(unfinished))
		require.NoError(t, err, "the service must hang up on a client that never finishes its headers")

		conn, begin := f.send(unfinished), time.Now()
		f.stop()
		_, _ = io.ReadAll(conn) // returns when the connection is closed
		require.Equal(t, time.Second, time.Since(begin), "Shutdown must give open connections one second, and then close them")
	})
}

func TestHTTPShutdownAnswersOpenRequests(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newHTTPFixture(t, nil)
		conn := f.post("put", `"Key":"x","Value":"1"`)
		go f.kvs.Shutdown()
		defer time.Sleep(time.Minute) // lets Shutdown finish
		require.Contains(t, f.response(conn, http.StatusOK), "FailedCommit", "at Shutdown, the outcome of an open request is unknown")
	})
}

func TestHTTPShutdownWaitsForTheUpdater(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		var applying atomic.Bool
		f := newHTTPFixture(t, func(string, ...any) {
			applying.Store(true)
			time.Sleep(5 * time.Second)
			applying.Store(false)
		})
		defer time.Sleep(time.Minute) // lets the updater finish even if the test fails
		f.commits <- raft.CommitEntry{Index: 1, Term: 1, Command: []byte(`{"Kind":"put","Key":"x"}`)}
		synctest.Wait()
		require.True(t, applying.Load(), "the service must apply and log each committed command")
		f.stop()
		require.False(t, applying.Load(), "Shutdown returned while the service was still applying an entry")
	})
}

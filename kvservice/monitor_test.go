package kvservice

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/server"
)

// answerAt returns the status and the body of the answer to one request on a new connection.
func answerAt(t *testing.T, method, address, path, body string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+address+path, strings.NewReader(body))
	require.NoError(t, err)
	request.Header.Set("Content-Type", "application/json")
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	require.NoError(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	return answer.Status[:4] + string(text)
}

func TestSystemMonitorAnswersInEachPhase(t *testing.T) {
	config := NodeConfig{
		ID: 1, Data: t.TempDir(), HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0",
		Members: map[raft.ServerID]string{1: "127.0.0.1:0"}, ElectionTimeout: 20 * time.Millisecond,
	}
	m, err := NewMonitor(&config, "127.0.0.1:0")
	require.NoError(t, err)
	defer m.Close()
	first, second := config.HTTPListener.Addr().String(), m.MetricsAddr()
	expect := func(ready string) {
		t.Helper()
		for _, address := range []string{first, second} {
			require.Equal(t, "200 ok\n", answerAt(t, "GET", address, "/livez", ""))
			require.Equal(t, ready, answerAt(t, "GET", address, "/readyz/", ""))
			require.Contains(t, answerAt(t, "GET", address, "/metrics", ""), "go_goroutines")
		}
		require.Regexp(t, "^404 ", answerAt(t, "GET", second, "/status", ""))
		require.Regexp(t, "^404 ", answerAt(t, "POST", second, "/put", `{"Key":"k","Value":"v"}`))
	}

	m.Waiting("founding: no answer")
	early, err := net.Dial("tcp", first) // this connection sends its request only after Start
	require.NoError(t, err)
	defer early.Close()
	expect("503 founding: no answer\n")
	require.Regexp(t, `^503 .*"Busy"`, answerAt(t, "POST", first, "/put", strings.Repeat("x", 1<<20)))

	config.Open = func(c server.NodeConfig, s *KVService) (Engine, error) {
		expect("503 starting: reading the log\n")
		return openRaft(c, s)
	}
	node, err := Start(config)
	require.NoError(t, err)
	defer func() { require.NoError(t, node.Stop()) }()
	_, err = io.WriteString(early, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
	require.NoError(t, err)
	line, err := bufio.NewReader(early).ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, line, "200 OK")

	require.Eventually(t, func() bool { return node.service.readinessError() == "" }, 30*time.Second, 5*time.Millisecond)
	expect("200 ok\n")
	require.Regexp(t, "^200 ", answerAt(t, "GET", first, "/status", ""))
	require.Contains(t, answerAt(t, "GET", second, "/metrics", ""), `raftkv_role{role="leader"} 1`)

	require.NoError(t, node.Stop())
	require.Equal(t, "503 stopping\n", answerAt(t, "GET", second, "/readyz", ""))
	m.Close()
	_, err = net.Dial("tcp", second)
	require.Error(t, err)
}

// slowReader delays each read.
type slowReader struct {
	io.Reader
	each time.Duration
}

func (r slowReader) Read(b []byte) (int, error) {
	<-time.After(r.each)
	return r.Reader.Read(b)
}

// If /livez failed while a large snapshot is read, a supervisor would never let the server start.
func TestLiveWhileASnapshotIsRead(t *testing.T) {
	for each, want := range map[time.Duration]int{stuckAfter / 2: 200, 10 * stuckAfter: 503} {
		synctest.Test(t, func(t *testing.T) {
			ahead, _ := newInstant(t, nil)
			putKey(ahead, "a", "1")
			s, r := serve(t)
			var state bytes.Buffer
			require.NoError(t, ahead.replica.Store().WriteSnapshot(&state))
			size := state.Len()
			<-time.After(time.Second)
			r.commits <- raft.CommitEntry{Index: 3, Term: 1, Kind: raft.EntrySnapshot, Installed: &raft.InstalledSnapshot{
				Data: io.NopCloser(slowReader{iotest.OneByteReader(&state), each}),
			}}
			<-time.After(2*stuckAfter + time.Second)
			code, line := probe(s, http.MethodGet, pathLive)
			require.Equal(t, want, code, line)
			require.NotZero(t, s.applyingSince.Load(), "it still reads")
			<-time.After(time.Duration(2*size) * each)
		})
	}
}

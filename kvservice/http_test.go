package kvservice

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
)

// listen serves a service over TCP and returns its address.
func listen(t *testing.T, s *KVService) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	web := newHTTPServer(s, defaultTimeouts)
	var running sync.WaitGroup
	running.Go(func() { web.Serve(l) })
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		web.ShutdownWithContext(ctx)
		l.Close() // if Serve has not begun, Shutdown does not know the listener
		running.Wait()
	})
	return l.Addr().String()
}

// talk sends text over a connection of its own and returns the answers until the server
// closes the connection.
func talk(t *testing.T, addr, text string) (codes []int, bodies string) {
	conn, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(10 * time.Second)) // fails the test if the server waits for more
	go io.WriteString(conn, text)
	in := bufio.NewReader(conn)
	for {
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			return codes, bodies
		}
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		codes, bodies = append(codes, resp.StatusCode), bodies+string(body)
	}
}

// A web page can let its own name lead to this server. Then its browser would let it read and
// write here.
func TestPagesOfOtherSitesAreRefused(t *testing.T) {
	for _, c := range []struct {
		host, origin string
		served       bool
	}{
		{"127.0.0.1:8080", "", true},
		{"[::1]:8080", "", true},
		{"localhost:8080", "http://localhost:8080", true},
		{"LOCALHOST:8080", "", true},
		{"[::1]", "", true},
		{"kv.example.com:8080", "", true}, // the server's own address
		{"kv.example.com", "", true},
		{"evil.example:8080", "", false},
		{"evil.example", "http://evil.example", false},
		{"evil.example.", "", false},
		{"evil:8080", "http://evil:8080", false}, // any machine in the local network can claim such a name
		{"127.0.0.1:8080", "http://evil.example:8080", false},
		{"127.0.0.1:8080", "null", false},
	} {
		s, r := newInstantWith(t, Config{ID: 1, HTTPAddrOf: func(raft.ServerID) string { return "kv.example.com:8080" }})
		request := strings.Replace(rawPost("/put", `{"Key":"x","Value":"1"}`), "Host: localhost", "Host: "+c.host+"\r\nConnection: close", 1)
		if c.origin != "" {
			request = strings.Replace(request, "Connection:", "Origin: "+c.origin+"\r\nConnection:", 1)
		}
		codes, bodies := talk(t, listen(t, s), request)
		if c.served {
			require.Equal(t, []int{200}, codes, "%+v: %s", c, bodies)
			continue
		}
		require.Equal(t, []int{400}, codes, "%+v: %s", c, bodies)
		require.Zero(t, r.submits)
	}
}

// A request has two ends, depending on who reads it. A proxy would let the second request
// pass as a part of the first. The server refuses such requests and closes the connection.
func TestAmbiguousRequestsAreRefused(t *testing.T) {
	const hidden = "POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 25\r\n\r\n{\"Key\":\"hid\",\"Value\":\"1\"}"
	const body = `{"Key":"x","Value":"1"}` // 23 bytes
	chunked := "17\r\n" + body + "\r\n0\r\n\r\n"
	for name, c := range map[string]struct{ headers, body string }{
		"both lengths":               {"Content-Length: 23\r\nTransfer-Encoding: chunked\r\n", chunked},
		"both lengths, the other":    {"Transfer-Encoding: chunked\r\nContent-Length: 23\r\n", body},
		"two lengths":                {"Content-Length: 23\r\nContent-Length: 0\r\n", body},
		"one length twice":           {"Content-Length: 23\r\nContent-Length: 23\r\n", body},
		"a list of lengths":          {"Content-Length: 23, 23\r\n", body},
		"a length with a sign":       {"Content-Length: +23\r\n", body},
		"a space before the colon":   {"Content-Length : 23\r\n", body},
		"another encoding":           {"Transfer-Encoding: identity\r\n", body},
		"two encodings":              {"Transfer-Encoding: identity, chunked\r\n", chunked},
		"an encoding twice":          {"Transfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n", chunked},
		"an encoding on a new line":  {"Transfer-Encoding:\r\n chunked\r\n", chunked},
		"a line that ends with LF":   {"X: 1\nTransfer-Encoding: chunked\r\n", chunked},
		"a line that ends with CR":   {"X: 1\rContent-Length: 23\r\n", body},
		"a header without a name":    {": 1\r\nContent-Length: 23\r\n", body},
		"a chunk that ends with LF":  {"Transfer-Encoding: chunked\r\n", strings.Replace(chunked, "\r\n", "\n", 1)},
		"an extension with LF":       {"Transfer-Encoding: chunked\r\n", strings.Replace(chunked, "\r\n", ";a\nb\r\n", 1)},
		"a chunk longer than it is":  {"Transfer-Encoding: chunked\r\n", strings.Replace(chunked, "17", "10", 1)},
		"a chunk size with a prefix": {"Transfer-Encoding: chunked\r\n", strings.Replace(chunked, "17", "0x17", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			s, r := newInstant(t, nil)
			addr := listen(t, s)
			rest := " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n" + c.headers + "\r\n" + c.body + hidden
			codes, bodies := talk(t, addr, "POST /put"+rest)
			require.Equal(t, []int{400}, codes, bodies)
			require.Contains(t, bodies, `"RespStatus":"BadRequest","Outcome":"not_applied"`)
			codes, _ = talk(t, addr, "GET /livez"+rest)
			require.Len(t, codes, 1, "the second request was answered")
			require.Zero(t, r.submits)
		})
	}
}

// The same request, written clearly, is served, and so is the next one.
func TestClearRequestsAreServed(t *testing.T) {
	s, _ := newInstant(t, nil)
	addr := listen(t, s)
	const head = "POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
	last := strings.Replace(rawPost("/get", `{"Key":"x"}`), "Host: localhost", "Host: localhost\r\nConnection: close", 1)
	for name, first := range map[string]string{
		"length":   head + "Content-Length: 23\r\n\r\n" + `{"Key":"x","Value":"1"}`,
		"chunks":   head + "Transfer-Encoding: chunked\r\n\r\n8\r\n" + `{"Key":"` + "\r\nf;a=b\r\n" + `x","Value":"1"}` + "\r\n0\r\n\r\n",
		"continue": head + "Expect: 100-continue\r\nContent-Length: 23\r\n\r\n" + `{"Key":"x","Value":"1"}`,
	} {
		codes, bodies := talk(t, addr, first+last)
		if name == "continue" {
			require.Equal(t, 100, codes[0])
			codes = codes[1:]
		}
		require.Equal(t, []int{200, 200}, codes, "%s: %s", name, bodies)
		require.Contains(t, bodies, `"Value":"1"`, name)
	}
}

func TestUnreadableRequestsGetJSON(t *testing.T) {
	s, _ := newInstant(t, nil)
	addr := listen(t, s)
	for text, code := range map[string]int{
		"\x16\x03\x01\x02\x00\x01\r\n\r\n": 400, // a client that speaks TLS
		"GET /status\r\n\r\n":              400,
		"GET /status HTTP/1.1\r\nHost: localhost\r\nX: " + strings.Repeat("x", maxHeaderBytes) + "\r\n\r\n": 431,
	} {
		codes, body := talk(t, addr, text)
		require.Equal(t, []int{code}, codes, "%.20q", text)
		require.Equal(t, code == 431, strings.Contains(body, "headers exceed 16 KiB"), body)
		require.Contains(t, body, `"Outcome":"not_applied"`)
	}
}

func TestTheRootListsTheMainPaths(t *testing.T) {
	s, _ := newInstant(t, nil)
	codes, body := talk(t, listen(t, s), "GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	require.Equal(t, []int{404}, codes)
	for _, path := range []string{api.PathGet, api.PathPut, api.PathStatus, "/openapi.json"} {
		require.Contains(t, body, path)
	}
}

// A client that sends all of its body before it reads gets to see why it was refused, and
// the connection can be used again.
func TestRefusedBodiesAreAnswered(t *testing.T) {
	s, r := newInstant(t, nil)
	addr := listen(t, s)
	large := strings.Repeat("x", api.Limits{}.WithDefaults().BodyBytes+1)
	chunked := fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(large), large)
	announced := fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(large), large)
	for _, c := range []struct {
		head, body string
		code       int
	}{
		{"POST /put HTTP/1.1\r\nContent-Type: application/json\r\n", announced, 413},
		{"POST /put HTTP/1.1\r\nContent-Type: application/json\r\n", chunked, 413},
		{"POST /put HTTP/1.1\r\n", announced, 415},
		{"POST /nothing HTTP/1.1\r\n", chunked, 404},
		{"DELETE /put HTTP/1.1\r\n", announced, 405},
	} {
		conn, err := net.Dial("tcp", addr)
		require.NoError(t, err)
		in := bufio.NewReader(conn)
		for _, want := range []int{c.code, 200} {
			text := c.head + "Host: localhost\r\n" + c.body
			if want == 200 {
				text = rawPost("/put", putX1)
			}
			_, err = io.WriteString(conn, text)
			require.NoError(t, err)
			resp, err := http.ReadResponse(in, nil)
			require.NoError(t, err, c.head)
			io.Copy(io.Discard, resp.Body)
			require.Equal(t, want, resp.StatusCode, c.head)
		}
		conn.Close()
	}
	require.Equal(t, 5, r.submits)
}

// The client announces more than it sends. What has come is a whole JSON object, but not the
// whole body.
func TestBodyThatWasCutOff(t *testing.T) {
	s, r := newInstant(t, nil)
	conn, err := net.Dial("tcp", listen(t, s))
	require.NoError(t, err)
	defer conn.Close()
	for _, size := range []int{100, 10_000} { // fasthttp reads short bodies by itself
		text := rawPost("/put", putX1+strings.Repeat(" ", size))
		io.WriteString(conn, text[:len(text)-1])
		require.NoError(t, conn.(*net.TCPConn).CloseWrite())
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err)
		require.Equal(t, 400, resp.StatusCode)
		require.Zero(t, r.submits)
		conn.Close()
		conn, err = net.Dial("tcp", listen(t, s))
		require.NoError(t, err)
	}
}

// A write lasts longer than its request. Meanwhile the connection has other requests, which
// use the same memory.
func TestSystemMemoryOfARequestIsReused(t *testing.T) {
	t.Parallel()
	l := newLone(t, defaultTimeouts)
	l.nodes[1].service.config.RequestTimeout = 20 * time.Millisecond
	l.nodes[1].service.deadline.Store(nil) // the next request must not share the long one
	hang := l.disk.hangOn("log-")
	conn := l.dial("")
	in := bufio.NewReader(conn)
	send := func(text string) string {
		io.WriteString(conn, text)
		resp, err := http.ReadResponse(in, nil)
		require.NoError(t, err)
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return string(body)
	}
	key, value := strings.Repeat("k", 50), strings.Repeat("v", 3000)
	write := strings.Replace(rawPost("/put", `{"Key":"`+key+`","Value":"`+value+`"}`), "Host: localhost", "Host: localhost\r\nIdempotency-Key: "+strings.Repeat("i", 50), 1)
	require.Contains(t, send(write), `"Outcome":"unknown"`)
	for range 10 {
		send(strings.NewReplacer("k", "0", "v", "1", "i", "2").Replace(strings.Replace(write, "/put", "/get", 1)))
	}
	l.disk.hang.Store(nil)
	close(hang.over)
	l.eventually("the write is applied", func() bool {
		return strings.Contains(send(rawPost("/get", `{"Key":"`+key+`","Consistency":"stale"}`)), `"Value":"`+value+`"`)
	})
	l.nodes[1].service.config.RequestTimeout = 10 * time.Second
	l.nodes[1].service.deadline.Store(nil) // the next request must not share the short one
	require.Contains(t, send(write), `"Version":1`, "the repetition was executed")
}

// Clients go while their writes wait for the disk. The writes are executed, and nothing of
// the clients is left.
func TestSystemClientsThatLeave(t *testing.T) {
	t.Parallel()
	l := newLone(t, defaultTimeouts)
	hang := l.disk.hangOn("log-")
	s := l.nodes[1].service
	const clients = 50
	for i := range clients {
		conn := l.dial(rawPost("/append", fmt.Sprintf(`{"Key":"x","Value":".","ClientID":"c%d","RequestID":1}`, i)))
		l.eventually("the write waits", func() bool { return len(s.capacity.requests) == i+1 })
		conn.Close()
	}
	l.disk.hang.Store(nil)
	close(hang.over)
	l.eventually("the slots are free", func() bool { return len(s.capacity.requests) == 0 })
	_, body := l.post(1, "/get", `{"Key":"x"}`)
	require.Contains(t, body, `"Value":"`+strings.Repeat(".", clients)+`"`)
	l.client.CloseIdleConnections()
	l.eventually("the connections are closed", func() bool { return l.open() == 0 })
	require.Zero(t, s.waiting())
}

// A node stops before its HTTP server has begun.
func TestShutdownBeforeServe(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := New(Config{})
	n := &Node{service: s, http: newHTTPServer(s, defaultTimeouts), listener: newClientListener(l, 1, 1), timeouts: defaultTimeouts}
	n.stopCtx, n.serving = t.Context(), t.Context()
	n.drain()
	require.NoError(t, n.http.Serve(n.listener), "it would wait for clients for ever")
}

// failingListener has too many open files at first.
type failingListener struct {
	net.Listener
	failures int
}

func (l *failingListener) Accept() (net.Conn, error) {
	if l.failures--; l.failures >= 0 {
		return nil, errors.New("too many open files")
	}
	conn, _ := net.Pipe()
	return conn, nil
}

func (l *failingListener) Close() error { return nil }

func TestAcceptTriesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newClientListener(&failingListener{failures: 3}, 1, 1)
		began := time.Now()
		conn, err := l.Accept()
		require.NoError(t, err)
		require.Equal(t, 3*acceptPause, time.Since(began))
		conn.Close()

		l = newClientListener(&failingListener{failures: 1000}, 1, 1)
		time.AfterFunc(time.Second, func() { l.Close() })
		_, err = l.Accept()
		require.ErrorIs(t, err, net.ErrClosed)
		require.Empty(t, l.conns)
	})
}

// brokenRaft has a bug.
type brokenRaft struct{ instantRaft }

func (brokenRaft) Configuration() (raft.Configuration, raft.Index) { panic("a bug") }

// A request that meets a bug does not end the server.
func TestBugEndsOnlyItsRequest(t *testing.T) {
	var log logBuffer
	s := New(Config{ID: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	s.attach(&brokenRaft{})
	code, body := get(s, api.PathStatus)
	require.Equal(t, 504, code)
	require.Contains(t, body, `"Outcome":"unknown"`)
	require.Contains(t, log.String(), "brokenRaft")
	code, _ = post(s, api.PathGet, `{"Key":"x","Consistency":"stale"}`)
	require.Equal(t, 200, code)
}

func TestWaitEndsWithWhateverComesFirst(t *testing.T) {
	for name, c := range map[string]struct {
		happens func(s *KVService) // a moment later
		refusal api.Status
		after   time.Duration
	}{
		"the answer":              {func(s *KVService) { s.apply(raft.CommitEntry{Index: 1, Kind: raft.EntryEmpty}) }, "", 0},
		"the time is up":          {func(*KVService) {}, api.StatusTimeout, time.Minute},
		"the server stops":        {func(s *KVService) { close(s.stopped) }, api.StatusNotLeader, 0},
		"the node stops its work": {func(s *KVService) { s.cancelRequests() }, api.StatusTimeout, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := New(Config{})
				s.attach(&instantRaft{})
				ctx, cancel := context.WithTimeout(s.requests, time.Minute)
				defer cancel()
				go c.happens(s)
				began := time.Now()
				var got api.Status
				if refusal := s.awaitApplied(ctx, 1); refusal != nil {
					got = refusal.Head().RespStatus
				}
				require.Equal(t, c.refusal, got)
				require.Equal(t, c.after, time.Since(began))
			})
		})
	}
}

// selfSigned returns a certificate for 127.0.0.1, and a client that trusts it.
func selfSigned(t *testing.T) (tls.Certificate, *http.Client) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	certificate, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	trusted := x509.NewCertPool()
	trusted.AddCert(certificate)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, ForceAttemptHTTP2: true}}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, client
}

// Clients can use TLS: with large bodies, large answers, refusals and downloads.
func TestSystemTLS(t *testing.T) {
	t.Parallel()
	certificate, client := selfSigned(t)
	defer client.CloseIdleConnections()
	n, err := Start(NodeConfig{
		ID: 1, Data: t.TempDir(), HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0",
		Members: map[raft.ServerID]string{1: "127.0.0.1:1"},
		TLS:     &tls.Config{Certificates: []tls.Certificate{certificate}},
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Stop()) }()
	ask := func(path, body string) (code int, answer string) {
		resp, err := client.Post("https://"+n.HTTPAddr()+path, "application/json", strings.NewReader(body))
		require.NoError(t, err)
		defer resp.Body.Close()
		data, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp.StatusCode, string(data)
	}
	value := strings.Repeat("x", 1<<20)
	require.Eventually(t, func() bool {
		code, _ := ask("/put", `{"Key":"x","Value":"`+value+`"}`)
		return code == 200
	}, 10*time.Second, 10*time.Millisecond)
	_, answer := ask("/get", `{"Key":"x"}`)
	require.Contains(t, answer, value)
	code, _ := ask("/put", strings.Repeat(" ", 9<<20))
	require.Equal(t, 413, code)

	resp, err := client.Get("https://" + n.HTTPAddr() + api.PathAdminSnapshot)
	require.NoError(t, err)
	defer resp.Body.Close()
	_, file, err := ReadSnapshotFile(resp.Body)
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, file)
	require.NoError(t, err)

	_, err = http.Get("http://" + n.HTTPAddr() + api.PathStatus)
	require.Error(t, err, "it answers without TLS")
}

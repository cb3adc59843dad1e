package kvservice

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/valyala/fasthttp"

	"raftkv/api"
)

// pipeTo returns a client's connection to s. If secure is true, the connection uses TLS. The connection
// is a pipe, so the test can run in virtual time.
func pipeTo(t *testing.T, s *KVService, secure bool) net.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close() })
	if secure {
		certificate, _ := selfSigned(t)
		server = tls.Server(server, &tls.Config{Certificates: []tls.Certificate{certificate}, SessionTicketsDisabled: true})
		client = tls.Client(client, &tls.Config{InsecureSkipVerify: true})
	}
	conn := &clientConn{Conn: server, close: server.Close}
	httpServer := &fasthttp.Server{Handler: s.Handler(), StreamRequestBody: true, NoDefaultDate: true}
	go func() { _ = httpServer.ServeConn(conn) }() // it can fail when the test closes the connection
	return client
}

// unchangedWatch returns the body of a watch that waits for a change of the first key that begins with "a".
func unchangedWatch(t *testing.T, s *KVService) string {
	const fields = `"Prefix":"a","Limit":1`
	return `{` + fields + `,"Tag":"` + watchAnswer(t, requireStatus(t, s, api.StatusOK, api.PathWatch, `{`+fields+`}`)).Tag + `"}`
}

func sendOn(t *testing.T, conn net.Conn, request string) {
	t.Helper()
	_, err := io.WriteString(conn, request)
	require.NoError(t, err)
	synctest.Wait()
}

func nextAnswer(t *testing.T, answers *bufio.Reader) string {
	t.Helper()
	response, err := http.ReadResponse(answers, nil)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return string(body)
}

func TestWatchWhoseClientHasLeftFreesItsSlot(t *testing.T) {
	for _, secure := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, _ := newInstant(t, nil)
			putKey(s, "a/1", "head")
			conn := pipeTo(t, s, secure)
			sendOn(t, conn, rawPost(api.PathWatch, unchangedWatch(t, s)))
			putKey(s, "a/2", "behind the limit") // wakes the watch, which then waits a second time
			synctest.Wait()
			require.Len(t, s.capacity.watches, 1)
			conn.Close()
			synctest.Wait()
			require.Empty(t, s.capacity.watches, "TLS: %t", secure)
			require.Contains(t, scrape(t, s), "raftkv_watches 0\n")
		})
	}
}

func TestWatchWhoseClientHasLeftFreesItsSlotUnderNetHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstant(t, nil)
		ctx, leave := context.WithCancel(t.Context())
		request := httptest.NewRequestWithContext(ctx, http.MethodPost, "http://localhost/watch", strings.NewReader(unchangedWatch(t, s)))
		request.Header.Set("Content-Type", "application/json")
		go s.HTTPHandler().ServeHTTP(httptest.NewRecorder(), request)
		synctest.Wait()
		require.Len(t, s.capacity.watches, 1)
		leave()
		synctest.Wait()
		require.Empty(t, s.capacity.watches)
	})
}

// The server reads from the connection while a watch waits. That must harm no later request.
func TestConnectionServesRequestsAfterAWatch(t *testing.T) {
	for _, secure := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, _ := newInstant(t, nil)
			conn := pipeTo(t, s, secure)
			answers, watch, began := bufio.NewReader(conn), rawPost(api.PathWatch, unchangedWatch(t, s)), time.Now()
			sendOn(t, conn, watch)
			require.Empty(t, watchAnswer(t, nextAnswer(t, answers)).Items)
			require.Equal(t, maxWatchWait, time.Since(began))

			sendOn(t, conn, watch)
			get := rawPost(api.PathGet, `{"Key":"a"}`)
			sendOn(t, conn, get[:1]) // the next request begins while the watch waits
			require.Len(t, s.capacity.watches, 1)
			putKey(s, "a", "1")
			require.Len(t, watchAnswer(t, nextAnswer(t, answers)).Items, 1)
			sendOn(t, conn, get[1:])
			require.Contains(t, nextAnswer(t, answers), `"Value":"1"`)
		})
	}
}

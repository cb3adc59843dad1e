package kvservice

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// dial opens a connection to the node and says something.
func (l *lone) dial(said string) net.Conn {
	l.t.Helper()
	conn, err := net.Dial("tcp", l.nodes[1].HTTPAddr())
	require.NoError(l.t, err)
	l.t.Cleanup(func() { conn.Close() })
	_, err = io.WriteString(conn, said)
	require.NoError(l.t, err)
	return conn
}

// rawPost returns a whole request as it goes over the wire.
func rawPost(path, body string) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", path, len(body), body)
}

// open returns how many connections of clients are open.
func (l *lone) open() int {
	return len(l.nodes[1].listener.conns) - 1 // one place is kept for who comes next
}

// More connections than the cap: those beyond it are told so, the health checks
// are answered there, and what comes after them waits until there is room.
func TestSystemMoreConnectionsThanTheCap(t *testing.T) {
	short := defaultTimeouts
	short.header = 200 * time.Millisecond
	capacity := newCapacity()
	capacity.conns = 20
	l := newLone(t, short, capacity)
	l.eventually("none is open", func() bool {
		l.client.CloseIdleConnections()
		return l.open() == 0
	})
	// Each has been served once, so that it may stay for as long as short.idle.
	var idle []net.Conn
	for range capacity.conns {
		conn := l.dial("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
		_, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err)
		idle = append(idle, conn)
	}
	ask := func(what string) (int, string, bool) {
		conn := l.dial(what)
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err)
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		if resp.StatusCode == 503 {
			require.Equal(t, "1", resp.Header.Get("Retry-After"))
		}
		return resp.StatusCode, string(body), resp.Close
	}
	for range 3 {
		code, body, last := ask(rawPost("/put", `{"Key":"x","Value":"1"}`))
		require.Equal(t, 503, code)
		require.Contains(t, body, `"RespStatus":"Busy","Outcome":"not_applied"`)
		require.True(t, last, "the connection stays open")
		code, body, last = ask("GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n")
		require.Equal(t, 200, code, body)
		require.True(t, last)
	}
	// Spare ones that say nothing are cut off soon, so that the next one gets its turn.
	for range reserveConns {
		l.dial("")
	}
	code, body, _ := ask("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
	require.Equal(t, 200, code, body)

	for _, conn := range idle {
		conn.Close()
	}
	l.eventually("there is room", func() bool {
		code, _, _ := ask(rawPost("/put", `{"Key":"x","Value":"1"}`))
		return code == 200
	})
}

// A few downloads of the store may run at once, and the operators' places are not
// those of clients.
func TestSlotsOfOperators(t *testing.T) {
	s, _ := newInstant(t, nil)
	for range maxRequests {
		require.True(t, s.capacity.requests.take())
	}
	code, body := post(s, "/put", putX1)
	require.Equal(t, 503, code)
	require.Contains(t, body, `"RespStatus":"Busy","Outcome":"not_applied"`)
	require.Contains(t, body, "reached its limit of 2048 requests")
	code, body = post(s, api.PathAdminHash, "{}")
	require.Equal(t, 200, code, body)

	for range maxDownloads {
		require.True(t, s.capacity.downloads.take())
	}
	code, body = probe(s, http.MethodGet, api.PathAdminSnapshot)
	require.Equal(t, 503, code)
	require.Contains(t, body, "already sending 2 snapshots")
	<-s.capacity.downloads
	code, _ = probe(s, http.MethodGet, api.PathAdminSnapshot)
	require.Equal(t, 200, code)
	require.Len(t, s.capacity.downloads, 1, "the place was not given back")
	require.Empty(t, s.capacity.admin)
}

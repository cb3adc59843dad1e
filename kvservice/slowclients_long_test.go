//go:build long

package kvservice

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// slowClient is one way to keep a connection open.
type slowClient struct {
	name     string
	says     string
	trickles string // then, a byte at a time
	deaf     bool   // it takes in nothing, so the system's buffers fill and the server has to wait
}

// connect opens the connection. The client counts as active while it sends or reads.
func (c slowClient) connect(l *lone, active *atomic.Int64) net.Conn {
	conn := l.dial(c.says)
	active.Add(1)
	go func() {
		defer active.Add(-1)
		for i := range c.trickles {
			if _, err := io.WriteString(conn, c.trickles[i:i+1]); err != nil {
				return
			}
			<-time.After(10 * time.Millisecond)
		}
		if c.deaf {
			_, _ = conn.Read(make([]byte, 1)) // only to know that the server has accepted the connection
			return
		}
		answered, _ := io.Copy(io.Discard, conn)
		assert.False(l.t, c.says == "" && answered > 0, "a client that %s gets an answer", c.name)
	}()
	return conn
}

// slowClients runs so many clients of each kind. It measures no time, so a busy machine does not matter: a
// timeout is either short and must end its clients, or so long that it cannot.
func slowClients(t *testing.T, each int) {
	if ranAlone(t) {
		return
	}
	const short = 200 * time.Millisecond
	patient := defaultTimeouts
	patient.header, patient.body, patient.answer, patient.idle = time.Hour, time.Hour, time.Hour, time.Hour
	filler := strings.Repeat("x", 4000) // it trickles for longer than eventually waits
	unfinished := rawPost("/put", `{"Key":"x","Value":"`+filler+filler+`"}`)[:200]
	table := []struct {
		shorten func(*timeouts)
		clients []slowClient // whom that must cut off
	}{
		{func(t *timeouts) { t.header = short }, []slowClient{
			{name: "says nothing"},
			{name: "sends a slow head", says: "POST /put HTTP/1.1\r\nHost: localhost\r\nX-Slow: ", trickles: filler},
			{name: "stops within its head", says: "POST /put HTTP/1.1\r\nHo"},
		}},
		{func(t *timeouts) { t.body = short }, []slowClient{
			{name: "sends a slow body", says: unfinished, trickles: filler},
			{name: "stops within its body", says: unfinished},
		}},
		{func(t *timeouts) { t.idle = short }, []slowClient{
			{name: "is gone after a request", says: rawPost("/get", `{"Key":"x"}`)},
		}},
		// If there is no room for its large answers, such a client gets small refusals, and is then idle.
		{func(t *timeouts) { t.answer, t.idle = short, short }, []slowClient{
			{name: "reads no answer", says: strings.Repeat(rawPost("/get", `{"Key":"big"}`), 16), deaf: true},
		}},
	}

	l := newLone(t, patient)
	l.client.Transport.(*http.Transport).DisableKeepAlives = true // or it would count as open
	l.client.CloseIdleConnections()
	code, _ := l.post(1, "/put", `{"Key":"big","Value":"`+strings.Repeat("x", 1<<20-10)+`"}`)
	require.Equal(t, 200, code)
	var active atomic.Int64
	allGone := func() bool { return active.Load() == 0 && l.open() == 0 }
	connect := func(clients []slowClient) (conns []net.Conn) {
		for _, c := range clients {
			for range each {
				conns = append(conns, c.connect(l, &active))
			}
		}
		return conns
	}

	used := watched(func() {
		// Others are served while all the slow clients are connected.
		var conns []net.Conn
		for _, row := range table {
			conns = append(conns, connect(row.clients)...)
		}
		for i := range 20 {
			code, body := l.post(1, "/put", fmt.Sprintf(`{"Key":"other","Value":"%d"}`, i))
			require.Equal(t, 200, code, body)
		}
		l.eventually("all are still connected", func() bool { return l.open() == len(conns) })
		for _, conn := range conns {
			require.NoError(t, conn.Close())
		}
		l.eventually("the clients have ended", func() bool { return active.Load() == 0 })

		// Each timeout cuts off its own clients.
		for _, row := range table {
			timeouts := patient
			row.shorten(&timeouts)
			require.NoError(t, l.nodes[1].Stop())
			l.launch(timeouts)
			l.eventually("it serves", func() bool { // on a busy machine this request can be cut off, too
				return strings.Contains(<-l.goPost("/get", `{"Key":"other"}`), `"Value":"19"`)
			})
			connect(row.clients)
			l.eventually("a client that "+row.clients[0].name+" is cut off, with the others of its row", allGone)
		}
	})
	t.Log(used)
	require.Less(t, used.heap, uint64(64<<20))
}

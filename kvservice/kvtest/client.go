package kvtest

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

// client is a client that has joined the cluster's network, or one run of a simulated process.
type client struct {
	name string
	life *life // nil unless the client belongs to a process
}

// outsider stands for all clients that connect to the real sockets by themselves.
var outsider = &client{name: "client"}

// link is the client's end of a connection. For an outsider it only holds the server's end.
type link struct {
	net.Conn
	client  *client
	waiting atomic.Bool               // the client has sent a request, and has neither an answer nor an error
	gaveUp  atomic.Pointer[time.Time] // when the client closed the connection while it was waiting
	last    atomic.Pointer[call]      // the client's newest request; nil until the server has seen it
	closed  atomic.Bool
}

// linkID is the same at both ends of a connection.
type linkID struct {
	requests       *stream // in virtual time
	client, server string  // on real sockets
}

func (c *Cluster) clientDialer(from *client) dialFunc {
	dial := c.dialer(anonymous)
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		raw, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		id, l := linkID{client: raw.LocalAddr().String(), server: raw.RemoteAddr().String()}, &link{Conn: raw, client: from}
		if m, ok := raw.(*memoryConn); ok {
			id = linkID{requests: m.out}
		}
		c.locked(func() { c.links[id] = l })
		return l, nil
	}
}

// linkOf returns the client's end of a connection on which the first request has arrived.
func (c *Cluster) linkOf(raw net.Conn) *link {
	id := linkID{client: raw.RemoteAddr().String(), server: raw.LocalAddr().String()}
	if m, ok := raw.(*memoryConn); ok {
		id = linkID{requests: m.in}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.links[id]; l != nil {
		delete(c.links, id)
		return l
	}
	return &link{Conn: raw, client: outsider}
}

func (l *link) Write(b []byte) (int, error) {
	if l.client.life.ended() {
		return 0, errKilled
	}
	if !l.waiting.Swap(true) {
		l.last.Store(nil)
	}
	return l.Conn.Write(b)
}

func (l *link) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	l.waiting.Store(false)
	if l.client.life.ended() {
		return 0, errKilled
	}
	return n, err
}

func (l *link) Close() error {
	l.closed.Store(true)
	if l.waiting.Swap(false) && !l.client.life.ended() {
		l.gaveUp.Store(new(time.Now()))
	}
	return l.Conn.Close()
}

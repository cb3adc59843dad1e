package kvtest

import (
	"bytes"
	"cmp"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"raftkv/raft"
)

// The faults of the network happen at the server's end of each connection. So they reach every
// client, also one in another process, and work in the same way on sockets and in memory.

// wrappingListener wraps each connection that it accepts.
type wrappingListener struct {
	net.Listener
	wrap func(net.Conn) net.Conn
}

func (l wrappingListener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.wrap(raw), nil
}

// conn is a server's end of a connection. No bytes pass while the server hangs.
type conn struct {
	net.Conn
	cluster *Cluster
	server  *server
	closed  chan struct{}

	unanswered atomic.Pointer[call] // the request of a client that has no answer yet, or nil
}

func (c *Cluster) newConn(s *server, raw net.Conn) *conn {
	wrapped := &conn{Conn: raw, cluster: c, server: s, closed: make(chan struct{})}
	c.locked(func() { s.conns[wrapped] = true })
	return wrapped
}

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.awaitServer() {
		return 0, net.ErrClosed
	}
	return n, err
}

func (c *conn) Write(b []byte) (int, error) {
	if !c.awaitServer() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

func (c *conn) Close() error {
	c.cluster.locked(func() {
		if c.server.conns[c] {
			delete(c.server.conns, c)
			close(c.closed)
		}
	})
	return c.Conn.Close()
}

// awaitServer waits while the server hangs. It returns false if the connection is closed meanwhile.
func (c *conn) awaitServer() bool {
	var hung chan struct{}
	c.cluster.locked(func() { hung = c.server.hung })
	if hung == nil {
		return true
	}
	select {
	case <-hung:
		return true
	case <-c.closed:
		return false
	}
}

// delay waits for d, or until healed is closed. It returns false if the connection is closed meanwhile.
func (c *conn) delay(d time.Duration, healed <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-healed:
	case <-c.closed:
		return false
	}
	return true
}

// clientConn is a conn from a client. It records, delays and loses requests and answers.
//
// In HTTP/1.1 the two sides take turns. So a request begins with the first Read after a Write, and its
// answer with the next Write. Pipelined requests count as one request. The server never calls Read
// and Write at the same time.
type clientConn struct {
	*conn
	from *link // nil before the first request
}

func (c *clientConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	switch call := c.unanswered.Load(); {
	case n == 0:
	case call != nil:
		call.addRequest(b[:n])
	default:
		if c.from == nil {
			c.from = c.cluster.linkOf(c.Conn)
		}
		call = c.cluster.journal.request(c.from, c.server.id, b[:n])
		c.unanswered.Store(call)
		if !c.passRequest(call) {
			return 0, net.ErrClosed
		}
	}
	if !c.awaitServer() {
		return 0, net.ErrClosed
	}
	return n, err
}

// passRequest applies the faults to a new request, and reports whether the server gets it.
func (c *clientConn) passRequest(call *call) bool {
	if call.isWrite() && c.from.client.life.diesAt(beforeWrite, call) {
		return false
	}
	var delay time.Duration
	var healed chan struct{}
	c.cluster.locked(func() {
		if c.server.hung != nil {
			call.note("SERVER HUNG")
		}
		if f := c.cluster.faults; f.only == nil || f.only.sent(call, &c.cluster.journal) {
			delay, healed = f.requestDelay, c.cluster.healed
		}
	})
	if delay <= 0 {
		return true
	}
	call.note(fmt.Sprintf("REQUEST DELAYED by %v", delay))
	return c.delay(delay, healed)
}

// Write holds the pieces of an answer back until it has them all, because the report needs the whole of a lost answer.
func (c *clientConn) Write(b []byte) (int, error) {
	call := c.unanswered.Load()
	if call == nil || bytes.HasPrefix(b, []byte("HTTP/1.1 100 ")) {
		return c.conn.Write(b)
	}
	var open bool
	if c.awaitServer() {
		c.cluster.locked(func() { open = c.server.conns[c.conn] })
	}
	if !open {
		return 0, net.ErrClosed
	}
	answer := call.addAnswer(b)
	if answer == nil {
		return len(b), nil
	}
	c.unanswered.Store(nil)
	if !c.passAnswer(call, answer) {
		c.Close()
		return 0, net.ErrClosed
	}
	if _, err := c.conn.Write(answer); err != nil {
		return 0, err
	}
	return len(b), nil
}

// passAnswer applies the faults to an answer, and reports whether the client gets it.
func (c *clientConn) passAnswer(call *call, answer []byte) bool {
	isWrite := call.isWrite()
	applied := isWrite && bytes.HasPrefix(answer, []byte("HTTP/1.1 200 "))
	var f clientFaults
	var healed chan struct{}
	var open, crash bool
	c.cluster.locked(func() {
		f, healed, open = c.cluster.faults, c.cluster.healed, c.server.conns[c.conn]
		if crash = open && applied && len(f.crashed) > 0; crash {
			c.cluster.faults.crashed = f.crashed[1:]
			// The crash needs its own goroutine, because it waits for this one.
			c.cluster.crashes.Go(func() { c.crashLeader(f.crashed[0]) })
		}
	})
	if call.answeredLate() {
		c.cluster.journal.add(event{call: call, late: true})
	}
	executed := applied && !bytes.Contains(answer, []byte(`"Duplicate":true`))
	if !open || executed && c.from.client.life.diesAt(afterWrite, call) {
		return false
	}
	switch {
	case crash:
		call.note("ANSWER LOST in the crash")
		<-c.closed
		return false
	case isWrite && time.Now().Before(f.loseUntil):
		call.note("ANSWER LOST")
		return false
	case f.answerDelay > 0:
		call.note(fmt.Sprintf("ANSWER DELAYED by %v", f.answerDelay))
		// The server must not take the delay for a client that does not read.
		return c.delay(f.answerDelay, healed) && c.SetWriteDeadline(time.Time{}) == nil
	case applied && !call.wasHit(): // the client of a delayed request has probably given up
		c.cluster.chaos.countWrite()
	}
	return true
}

// crashLeader crashes the leader and closes c, which can belong to a follower that has forwarded the write.
func (c *clientConn) crashLeader(crashed chan<- raft.ServerID) {
	leader := cmp.Or(c.cluster.leader(), c.server)
	c.cluster.crash(leader)
	c.Close()
	crashed <- leader.id
	close(crashed)
}

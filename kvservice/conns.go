package kvservice

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxClientConns limits the connections of clients. If the system allows the process
	// fewer files, the limit is that number less filesForItself.
	maxClientConns = 4096

	// reserveConns more connections are open for monitoring. A request for keys gets Busy
	// there, and each of them is closed after one answer. Further connections wait in the
	// system's queue.
	reserveConns = 64

	// filesForItself are the open files that the server needs for its log, its snapshots
	// and the other servers.
	filesForItself = 256

	// acceptPause is how long the server waits after it could not accept a connection.
	acceptPause = 100 * time.Millisecond
)

// clientListener limits the number of open connections.
type clientListener struct {
	net.Listener
	conns  slots          // all connections, with the reserve
	usual  int            // how many connections there can be without the reserve
	open   sync.Map       // has each *clientConn
	served sync.WaitGroup // ends when all of them are closed
	ending atomic.Bool    // closeConns has been called
	closed chan struct{}
	close  func() error
}

// maxConns returns how many connections of clients can be open without the reserve.
func maxConns() int { return max(min(maxClientConns, maxOpenFiles()-filesForItself), reserveConns) }

func newClientListener(l net.Listener, usual, reserve int) *clientListener {
	closed := make(chan struct{})
	return &clientListener{
		Listener: l,
		conns:    make(slots, usual+reserve),
		usual:    usual,
		closed:   closed,
		close: sync.OnceValue(func() error {
			close(closed)
			return l.Close()
		}),
	}
}

// Accept returns the next connection. If too many are open, it first waits until one is
// closed. The only error is net.ErrClosed.
func (l *clientListener) Accept() (net.Conn, error) {
	select {
	case l.conns <- struct{}{}:
	case <-l.closed:
		return nil, net.ErrClosed
	}
	for {
		conn, err := l.Listener.Accept()
		if err == nil {
			return l.add(conn), nil
		}
		// For example, the system has too many open files. That passes.
		select {
		case <-time.After(acceptPause):
		case <-l.closed:
			l.conns.release()
			return nil, net.ErrClosed
		}
	}
}

func (l *clientListener) add(conn net.Conn) *clientConn {
	c := &clientConn{Conn: conn, inReserve: len(l.conns) > l.usual}
	c.close = sync.OnceValue(func() error {
		defer l.served.Done()
		defer l.conns.release()
		l.open.Delete(c)
		return conn.Close()
	})
	l.served.Add(1)
	l.open.Store(c, nil)
	if l.ending.Load() { // the system accepted it before Close, and closeConns may have missed it
		c.Close()
	}
	return c
}

func (l *clientListener) Close() error { return l.close() }

// closeConns closes all connections, including one that Accept is about to return.
func (l *clientListener) closeConns() {
	l.ending.Store(true)
	l.open.Range(func(c, _ any) bool {
		c.(*clientConn).Close()
		return true
	})
}

// closeSilentConns closes the connections on which no request has begun.
func (l *clientListener) closeSilentConns() {
	for c := range l.open.Range {
		if conn := c.(*clientConn); !conn.hasSent.Load() {
			conn.Close()
		}
	}
}

// clientConn is a connection that clientListener counts until it is closed.
type clientConn struct {
	net.Conn
	inReserve bool
	hasSent   atomic.Bool // the client has sent a byte
	close     func() error

	// Only the goroutine that serves the connection uses these.
	read, write connDeadline
	readAhead   []byte // what notifyGone has read of the next request
}

// connDeadline is a deadline that is set only when it is needed. fasthttp sets four for each
// request, and to move their timers takes a twentieth of the time of a get.
type connDeadline struct {
	wanted time.Time
	set    time.Time // at most deadlineSlack after wanted
}

const deadlineSlack = 50 * time.Millisecond

// update calls set if the present deadline is too early or too late.
func (d *connDeadline) update(set func(time.Time) error) error {
	if late := d.set.Sub(d.wanted); 0 <= late && late <= deadlineSlack {
		return nil
	}
	if d.set = d.wanted; !d.wanted.IsZero() {
		d.set = d.wanted.Add(deadlineSlack)
	}
	return set(d.set)
}

func (c *clientConn) SetReadDeadline(t time.Time) error {
	c.read.wanted = t // there is usually another one before the next Read
	return nil
}

func (c *clientConn) SetWriteDeadline(t time.Time) error {
	c.write.wanted = t
	return c.write.update(c.Conn.SetWriteDeadline)
}

func (c *clientConn) Read(b []byte) (int, error) {
	if len(c.readAhead) > 0 {
		n := copy(b, c.readAhead)
		c.readAhead = c.readAhead[n:]
		return n, nil
	}
	if err := c.read.update(c.Conn.SetReadDeadline); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.hasSent.Store(true)
	}
	return n, err
}

func (c *clientConn) Close() error { return c.close() }

// notifyGone returns a channel that is closed when the client closes its side of the connection. The
// whole request must have been read, and the handler must call stop before it returns.
//
// fasthttp does not read while a handler runs, and only a read notices the end of a connection. So a
// goroutine reads until stop interrupts it. If the client sends its next request early (pipelining),
// the goroutine keeps the first byte for Read, and the channel is never closed.
func (c *clientConn) notifyGone() (gone <-chan struct{}, stop func()) {
	closed := make(chan struct{})
	var reading sync.WaitGroup
	_ = c.Conn.SetReadDeadline(time.Time{}) // if the connection is broken, the read fails too
	reading.Go(func() {
		var next [1]byte
		n, err := c.Conn.Read(next[:])
		c.readAhead = append(c.readAhead, next[:n]...)
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			close(closed)
		}
	})
	return closed, func() {
		c.read.set = time.Unix(1, 0) // in the past, so the next Read sets its deadline again
		_ = c.Conn.SetReadDeadline(c.read.set)
		reading.Wait()
	}
}

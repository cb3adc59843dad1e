package kvtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// network is the network of a cluster in virtual time. It has latency, but no faults; see conn.go.
type network struct {
	ports map[string]*memoryPort // by address; complete before the first dial
}

const longestLatency = 5 * time.Millisecond

// latency returns the time for one message. It is never zero, so that time passes for a program that
// retries without a pause.
func latency() time.Duration { return time.Millisecond + rand.N(longestLatency-time.Millisecond) }

// clientID is the address from which a connection is dialed.
type clientID int

// anonymous is the address of all clients and servers. A link tells the clients apart.
const anonymous clientID = 0

func (clientID) Network() string { return "memory" }
func (clientID) String() string  { return "client" }

func (n *network) newPort(number int) *memoryPort {
	p := &memoryPort{addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: number}, conns: make(chan net.Conn)}
	p.open()
	p.refuse() // until the server starts
	n.ports[p.addr.String()] = p
	return p
}

var errOutside = errors.New("kvtest: in virtual time, only the addresses of Cluster.Addrs exist")

func (n *network) dial(ctx context.Context, from clientID, to string) (net.Conn, error) {
	time.Sleep(latency())
	p := n.ports[to]
	if p == nil {
		return nil, fmt.Errorf("dial %s: %w", to, errOutside)
	}
	there, back := newStream(), newStream()
	select {
	case p.conns <- &memoryConn{in: there, out: back, local: p.addr, remote: from}:
		return &memoryConn{in: back, out: there, local: from, remote: p.addr}, nil
	case <-p.opening.Load().closed:
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: p.addr, Err: syscall.ECONNREFUSED}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// memoryPort is an address in the network. It can be opened again after Close.
type memoryPort struct {
	addr    net.Addr
	conns   chan net.Conn
	opening atomic.Pointer[opening]
}

// opening lasts from memoryPort.open to Close.
type opening struct {
	closed <-chan struct{}
	close  func()
}

func (p *memoryPort) open() {
	closed := make(chan struct{})
	p.opening.Store(&opening{closed, sync.OnceFunc(func() { close(closed) })})
}

func (p *memoryPort) refuse()        { p.opening.Load().close() }
func (p *memoryPort) Addr() net.Addr { return p.addr }

func (p *memoryPort) Close() error {
	p.refuse()
	return nil
}

func (p *memoryPort) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.opening.Load().closed:
		return nil, net.ErrClosed
	}
}

// stream is one direction of a connection. Unlike net.Pipe it has latency and a buffer, so a request
// can arrive after its sender has closed the connection. One goroutine at a time can read.
type stream struct {
	mu       sync.Mutex
	packets  []packet
	ended    bool        // the writer has closed its end
	closed   bool        // the reader has closed its end
	deadline time.Time   // of the reader
	waiting  bool        // the reader waits for wake
	wake     *time.Timer // fires when the reader has something to do
}

type packet struct {
	data    []byte // nil for the end of the stream
	arrives time.Time
}

func newStream() *stream { return &stream{wake: time.NewTimer(0)} }

// change calls f with the lock held, and then adjusts the timer of a reader that waits.
func (s *stream) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	if s.waiting {
		s.setTimer()
	}
}

func (s *stream) setTimer() {
	at := s.deadline
	if len(s.packets) > 0 && (at.IsZero() || s.packets[0].arrives.Before(at)) {
		at = s.packets[0].arrives
	}
	switch {
	case s.closed:
		s.wake.Reset(0)
	case at.IsZero():
		s.wake.Stop()
	default:
		s.wake.Reset(time.Until(at))
	}
}

func (s *stream) read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch now := time.Now(); {
		case s.closed:
			return 0, net.ErrClosed
		case !s.deadline.IsZero() && !now.Before(s.deadline):
			return 0, os.ErrDeadlineExceeded
		case len(s.packets) > 0 && !now.Before(s.packets[0].arrives):
			first := &s.packets[0]
			if first.data == nil {
				return 0, io.EOF
			}
			n := copy(b, first.data)
			if first.data = first.data[n:]; len(first.data) == 0 {
				s.packets = s.packets[1:]
			}
			return n, nil
		}
		s.setTimer()
		s.waiting = true
		s.mu.Unlock()
		<-s.wake.C
		s.mu.Lock()
		s.waiting = false
	}
}

// send adds a packet. If data is nil, it ends the stream.
func (s *stream) send(data []byte) (err error) {
	s.change(func() {
		switch {
		case s.ended:
			err = net.ErrClosed
		case s.closed:
			err = syscall.EPIPE
		default:
			s.packets = append(s.packets, packet{data, time.Now().Add(latency())})
			s.ended = data == nil
		}
	})
	return err
}

// memoryConn is one end of a connection in the network.
type memoryConn struct {
	in, out       *stream
	local, remote net.Addr
}

func (c *memoryConn) Read(b []byte) (int, error) { return c.in.read(b) }

func (c *memoryConn) Write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	if err := c.out.send(bytes.Clone(b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

func (c *memoryConn) Close() error {
	c.in.change(func() { c.in.closed = true })
	_ = c.out.send(nil) // fails only if one of the ends was closed before
	return nil
}

func (c *memoryConn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.deadline = t })
	return nil
}

// SetWriteDeadline has nothing to do, because Write never waits.
func (c *memoryConn) SetWriteDeadline(time.Time) error { return nil }
func (c *memoryConn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *memoryConn) LocalAddr() net.Addr              { return c.local }
func (c *memoryConn) RemoteAddr() net.Addr             { return c.remote }

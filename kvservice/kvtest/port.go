package kvtest

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

// address is where a server listens: a port, or a memoryPort.
type address interface {
	net.Listener
	open()   // called before the server starts
	refuse() // called after the server has stopped
}

// port is a real address of a server. It stays open until the test ends, so that no other
// program takes the address while the server is down. In that time refuse closes each
// connection at once.
type port struct {
	*net.TCPListener
	refused chan struct{} // closed when refuse has ended
}

func newPort(t testing.TB) *port {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatalf("kvtest: cannot listen: %v", err)
	}
	p := &port{TCPListener: l}
	p.refuse()
	t.Cleanup(func() {
		p.open()
		l.Close()
	})
	return p
}

// Close ends the server's Accept.
func (p *port) Close() error { return p.SetDeadline(time.Unix(1, 0)) }

// Accept returns net.ErrClosed after Close, like any listener.
func (p *port) Accept() (net.Conn, error) {
	conn, err := p.TCPListener.Accept()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, net.ErrClosed
	}
	return conn, err
}

// refuse begins to close all connections.
func (p *port) refuse() {
	p.SetDeadline(time.Time{})
	p.refused = make(chan struct{})
	go func() {
		defer close(p.refused)
		for {
			conn, err := p.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()
}

// open ends refuse, so that a server can accept connections.
func (p *port) open() {
	p.Close()
	<-p.refused
	p.SetDeadline(time.Time{})
}

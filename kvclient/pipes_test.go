package kvclient

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"
)

// pipes is a network in memory, so that a test can use HTTP in virtual time. One server listens
// on all addresses except dead:1, which refuses connections, and silent:1, which ignores them.
// A connection to far:1 takes three seconds.
type pipes struct {
	accepted chan net.Conn
	closed   chan struct{}

	mu         sync.Mutex
	open, most int // connections that the client has not closed: now, and the maximum
}

// servePipes is like serve, for use inside synctest.Test.
func servePipes(t *testing.T, handler http.HandlerFunc, addresses ...string) (*KVClient, *pipes) {
	p := &pipes{accepted: make(chan net.Conn), closed: make(chan struct{})}
	server := &http.Server{Handler: handler}
	go server.Serve(p)
	t.Cleanup(func() { server.Close() })
	c := New(addresses, func(_ *KVClient, transport *http.Transport) { transport.DialContext = p.dial })
	t.Cleanup(func() { c.Close() })
	return c, p
}

func (p *pipes) dial(ctx context.Context, _, address string) (net.Conn, error) {
	if address == "dead:1" {
		return nil, errors.New("connection refused")
	}
	if address == "silent:1" {
		<-p.closed
		return nil, net.ErrClosed
	}
	if address == "far:1" {
		select {
		case <-time.After(3 * time.Second):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	client, server := net.Pipe()
	select {
	case p.accepted <- server:
		p.count(1)
		return countedConn{client, sync.OnceFunc(func() { p.count(-1) })}, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) count(change int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open += change
	p.most = max(p.most, p.open)
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.accepted:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error   { close(p.closed); return nil }
func (p *pipes) Addr() net.Addr { return &net.TCPAddr{} }

type countedConn struct {
	net.Conn
	onClose func()
}

func (c countedConn) Close() error { c.onClose(); return c.Conn.Close() }

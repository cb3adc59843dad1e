package rig

import (
	"errors"
	"net"
	"sync/atomic"
	"time"
)

// Listener is an in-memory [net.Listener]. A nil connection sent on it makes one Accept fail.
type Listener chan net.Conn

// Accept waits for a call to Dial.
func (l Listener) Accept() (net.Conn, error) {
	conn, open := <-l
	if !open {
		return nil, net.ErrClosed
	}
	if conn == nil {
		return nil, errors.New("too many open files")
	}
	return conn, nil
}

// Close must be called at most once, and after the last Dial.
func (l Listener) Close() error { close(l); return nil }

// Addr returns a placeholder.
func (l Listener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "pipe"} }

// Dial returns a new connection to l.
func (l Listener) Dial() net.Conn {
	here, there := net.Pipe()
	l <- there
	return here
}

// SlowListener is a Listener whose Close ends Accept immediately, but takes another second to return.
type SlowListener struct {
	Listener
	closed atomic.Bool
}

// Close must be called at most once.
func (l *SlowListener) Close() error {
	err := l.Listener.Close()
	time.Sleep(time.Second)
	l.closed.Store(true)
	return err
}

// Closed reports whether Close has finished.
func (l *SlowListener) Closed() bool { return l.closed.Load() }

package drive

import (
	"context"
	"io"
	"net"
	"net/http"
	"reflect"
	"strings"
)

// This file serves a request that has reached a server. A real [http.Transport] sends the request to a real
// [http.Server], through a pipe in memory. So package http itself decides what the handler and the client see.

// HTTPServer has the fields of the user's [http.Server] that raftlab uses.
type HTTPServer struct {
	Addr        string
	Handler     http.Handler
	BaseContext func(net.Listener) context.Context
	ConnContext func(context.Context, net.Conn) context.Context
	ConnState   func(net.Conn, http.ConnState)

	base context.Context // what BaseContext has returned
}

// ServerOf replaces the receiver in a call of ListenAndServe. That is an [http.Server], a struct that embeds
// one, or a pointer to either.
func ServerOf(receiver any) *HTTPServer {
	s := &HTTPServer{base: context.Background()}
	for field, to := range reflect.ValueOf(s).Elem().Fields() {
		from := reflect.Indirect(reflect.ValueOf(receiver)).FieldByName(field.Name)
		if field.IsExported() && from.IsValid() && from.Type().AssignableTo(field.Type) {
			to.Set(from)
		}
	}
	return s
}

// ListenAndServe connects the server to the virtual network, and never returns.
func (s *HTTPServer) ListenAndServe() error {
	l := Posts.running()
	if s.Handler == nil || Posts.servers[l] != nil {
		l.interfaceLimitf("%v has two HTTP servers, or one without a Handler; %s", l.server, howToListen)
	}
	s.register(l)
	select {}
}

// register lets the server get requests. It calls BaseContext afterwards, because that hook can wait for a
// function that raftlab never calls, such as one that returns the listener's address.
func (s *HTTPServer) register(l *life) {
	Posts.servers[l] = s
	if s.BaseContext != nil {
		s.base = valuesOf(func() context.Context { return s.BaseContext(listener(nil)) }, s.base)
	}
}

// valuesOf calls BaseContext or ConnContext. It keeps only the values of the result, because that context
// can be global, and servers must not share a channel. If the hook panics, as a correct one does that
// expects a TCP socket, valuesOf returns the fallback.
func valuesOf(hook func() context.Context, fallback context.Context) (ctx context.Context) {
	defer func() {
		if recover() != nil {
			ctx = fallback
		}
	}()
	return context.WithoutCancel(hook())
}

// roundTrip serves one request on a new connection, which closes when ctx ends. It calls the handler
// in place of s.Handler, and returns as soon as the header of the response has arrived.
func (s *HTTPServer) roundTrip(ctx context.Context, request httpRequest, handler http.HandlerFunc) (*http.Response, error) {
	server := http.Server{Addr: s.Addr, Handler: handler, BaseContext: func(net.Listener) context.Context { return s.base }} //nolint:gosec // a pipe needs no timeout
	if s.ConnContext != nil {
		server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
			return valuesOf(func() context.Context { return s.ConnContext(ctx, conn) }, ctx)
		}
	}
	if s.ConnContext != nil && s.ConnState != nil { // ConnState can release what ConnContext has acquired
		server.ConnState = func(conn net.Conn, state http.ConnState) {
			defer func() { _ = recover() }() // as in valuesOf
			s.ConnState(conn, state)
		}
	}
	client := http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		clientEnd, serverEnd := net.Pipe()
		context.AfterFunc(ctx, func() { _ = clientEnd.Close() })
		one := make(listener, 1)
		one <- loopbackConn{serverEnd}
		close(one)
		_ = server.Serve(one) // it returns at once, and a goroutine serves the connection
		return clientEnd, nil
	}}
	r := request.head.Clone(ctx)
	if request.body != "" {
		r.Body = io.NopCloser(strings.NewReader(request.body))
	}
	return client.RoundTrip(r)
}

// listener accepts the connections from a channel. If the channel is nil, Accept waits for ever.
type listener chan net.Conn

func (l listener) Accept() (net.Conn, error) {
	if conn, open := <-l; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (listener) Close() error   { return nil }
func (listener) Addr() net.Addr { return loopback() }

// loopbackConn gives a pipe addresses of the form IP:port, which a handler can parse.
type loopbackConn struct{ net.Conn }

func (loopbackConn) LocalAddr() net.Addr  { return loopback() }
func (loopbackConn) RemoteAddr() net.Addr { return loopback() }

func loopback() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

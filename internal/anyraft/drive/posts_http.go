package drive

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"time"
)

// This file turns the HTTP requests of the user's client into messages of the virtual network. So no socket
// opens, and the routes and the JSON can have any form.

const howToListen = "serve HTTP with ListenAndServe of one http.Server that has its own ServeMux"

// Listen replaces [net.Listen], with which a Raft waits for RPCs. Those arrive through [CallPeer], so
// nobody connects to the listener.
func Listen(_, _ string) (net.Listener, error) { return idleListener{}, nil }

type idleListener struct{}

func (idleListener) Accept() (net.Conn, error) { select {} }
func (idleListener) Close() error              { return nil }
func (idleListener) Addr() net.Addr            { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

// ListenAndServe returns the replacement for the method ListenAndServe of an [http.Server] with this handler.
func ListenAndServe(handler http.Handler) func() error {
	return func() error {
		l := Posts.running()
		if handler == nil || Posts.handlers[l] != nil {
			l.interfaceLimitf("%v has two HTTP servers, or one without a Handler; %s", l.server, howToListen)
		}
		Posts.handlers[l] = handler
		select {}
	}
}

// Refused returns the replacement for any other function that opens a socket. The tested code can contain
// such a function, as the posts' ConnectToPeer does, but a call of it ends the run with the status "limit".
func Refused[F any](name string, _ F) F {
	refuse, _ := reflect.TypeAssert[F](reflect.MakeFunc(reflect.TypeFor[F](), func([]reflect.Value) []reflect.Value {
		misfitf("your code calls %s, but raftlab opens no socket; %s, and connect to the peers outside of the constructor", name, howToListen)
		return nil
	}))
	return refuse
}

// httpRequest is the body of a message from a clerk.
type httpRequest struct {
	method, host, path, body string
	header                   http.Header
}

func (r httpRequest) summary() string {
	return fmt.Sprintf("%s %s %.200s", r.method, r.path, strings.TrimSpace(r.body))
}

// httpResponse is the body of a message to a clerk.
type httpResponse struct {
	code   int // 0 if the server has closed the connection without a response
	header http.Header
	body   string
}

func (r httpResponse) summary() string {
	if r.code == 0 {
		return "no response, and the connection closes"
	}
	return fmt.Sprintf("%s %.200s", cmp.Or(statusIn(r.body), fmt.Sprint("HTTP ", r.code)), strings.TrimSpace(r.body))
}

// transport replaces [http.DefaultTransport].
type transport struct{}

// RoundTrip sends a request of the running clerk. A lost message and a crashed server are silent, as on
// a real network, so the client must notice them by its own timeout. A client without a timeout gets an error.
func (transport) RoundTrip(r *http.Request) (*http.Response, error) {
	l := Posts.running()
	c, k := l.server.c, l.server.clerk
	to := slices.IndexFunc(c.servers, func(s *server) bool { return s.address() == r.URL.Host })
	if to < 0 || k == nil {
		l.interfaceLimitf("%v sends a request to %v; let only the client use HTTP, with the addresses that its constructor gets", l.server, r.URL)
	}
	var body []byte
	if r.Body != nil {
		var err error
		if body, err = io.ReadAll(r.Body); cmp.Or(err, r.Body.Close()) != nil {
			return nil, io.ErrUnexpectedEOF
		}
	}
	request := httpRequest{r.Method, r.URL.Host, r.URL.RequestURI(), string(body), r.Header.Clone()}
	m := &message{from: l.server, to: c.servers[to], body: reflect.ValueOf(request), caller: l, result: make(chan reflect.Value, 1)}
	k.status = ""
	l.tell(func() { c.send(m) })
	var noTimeout <-chan time.Time
	for {
		select {
		case answer := <-m.result:
			if answer.IsValid() {
				response, _ := reflect.TypeAssert[httpResponse](answer)
				return k.receive(response, r)
			}
			if _, hasTimeout := r.Context().Deadline(); !hasTimeout {
				noTimeout = time.After(time.Second)
			}
		case <-noTimeout:
			return nil, ErrNoReply
		case <-r.Context().Done():
			l.tell(func() { k.abandon(m) })
			return nil, r.Context().Err()
		}
	}
}

// receive notes the status of a response, and converts the response for the user's client.
func (k *clerk) receive(response httpResponse, r *http.Request) (*http.Response, error) {
	if response.code == 0 {
		return nil, io.EOF
	}
	if k.status = statusIn(response.body); k.status != "" {
		k.life.tell(func() { k.c.result.History.HasStatus = true })
	}
	return &http.Response{
		StatusCode: response.code, Status: fmt.Sprint(response.code, " ", http.StatusText(response.code)), Header: response.header,
		Body: io.NopCloser(strings.NewReader(response.body)), ContentLength: int64(len(response.body)), Request: r,
	}, nil
}

// abandon closes the connection of a request, which cancels the context of the request's handler.
func (k *clerk) abandon(m *message) {
	sent := k.copies[m]
	sent.over, sent.call.TimedOut = true, true
	k.c.lineAbout(sent, "the client stops waiting for copy %d", sent.number)
	k.c.after(time.Millisecond, func() {
		if cancel := Posts.cancels[served{m.to.life, m}]; cancel != nil {
			m.to.step(Event{}, cancel)
		}
	})
}

// answer runs the handler of a clerk's request, and sends the response. It runs in a goroutine of the server.
func (p *PostsService) answer(l *life, m *message) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	p.cancels[served{l, m}] = cancel
	defer delete(p.cancels, served{l, m})

	l.allowPause()
	response := l.handleHTTP(ctx, m)
	clientIsGone := ctx.Err() != nil
	l.tell(func() {
		l.serving = slices.DeleteFunc(l.serving, func(other *message) bool { return other == m })
		if !clientIsGone {
			l.server.c.send(&message{from: m.to, to: m.from, body: reflect.ValueOf(response), request: m, caller: m.caller, result: m.result})
		}
	})
}

// handleHTTP calls the user's handler. As in package http, a panic ends only this request.
func (l *life) handleHTTP(ctx context.Context, m *message) httpResponse {
	defer func() {
		if value := recover(); value != nil && value != http.ErrAbortHandler { //nolint:errorlint // package http compares in the same way
			text, stack := fmt.Sprint(value), string(debug.Stack())
			l.tell(func() { l.server.c.notePanic(m, text, stack) })
		}
	}()
	request, _ := reflect.TypeAssert[httpRequest](m.body)
	r, w := httptest.NewRequestWithContext(ctx, request.method, request.path, strings.NewReader(request.body)), httptest.NewRecorder()
	r.Host, r.Header = request.host, request.header.Clone()
	Posts.handlers[l].ServeHTTP(w, r)
	return httpResponse{w.Code, w.Header(), w.Body.String()}
}

// notePanic records that the handler of a request has panicked. The story goes on, and fails afterwards
// with the first such panic.
func (c *cluster) notePanic(request *message, text, stack string) {
	sent, history := request.sent(), &c.result.History
	c.line(sent.call, "the handler of copy %d panics in %v: %s", sent.number, request.to, text)
	if history.Panic == nil {
		history.Panic = &Panic{Call: sent.call.frozenAt(c.now), Text: text, Stack: stack}
		c.save() // the panic can make the process die later
	}
}

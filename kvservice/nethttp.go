package kvservice

import (
	"io"
	"net"
	"net/http"
	"time"

	"github.com/valyala/fasthttp"
)

// HTTPHandler is like [KVService.Handler], but for a server of package net/http. That server must set
// its own timeouts and limit its connections. If clients reach it by a domain name, put the name into
// Config.Hosts.
func (s *KVService) HTTPHandler() http.Handler { return http.HandlerFunc(s.serveNetHTTP) }

func (s *KVService) serveNetHTTP(w http.ResponseWriter, req *http.Request) {
	var out fasthttp.RequestCtx
	out.Init2(responseConn{response: http.NewResponseController(w), gone: req.Context().Done()}, nil, true)
	defer out.Request.Reset() // releases what the request holds, as fasthttp's server does
	defer out.Response.Reset()
	out.Request.SetRequestURI(req.URL.RequestURI())
	out.Request.Header.SetMethod(req.Method)
	if !req.ProtoAtLeast(1, 1) {
		out.Request.Header.SetProtocol(req.Proto)
	}
	out.Request.Header.SetHost(req.Host)
	for name, values := range req.Header {
		for _, value := range values {
			out.Request.Header.Add(name, value)
		}
	}
	if req.Body != nil && req.Body != http.NoBody {
		out.Request.SetBodyStream(req.Body, int(req.ContentLength))
	}

	s.serveHTTP(&out)

	for name, value := range out.Response.Header.All() {
		w.Header().Add(string(name), string(value))
	}
	w.WriteHeader(out.Response.StatusCode())
	if stream := out.Response.BodyStream(); stream == nil {
		_, _ = w.Write(out.Response.Body()) // an error means that the client has gone
	} else if _, err := io.Copy(w, stream); err != nil {
		panic(http.ErrAbortHandler) // breaks the connection, so the client sees that the download is incomplete
	}
}

// responseConn stands in for the net.Conn, which net/http does not expose. The service calls only
// SetWriteDeadline on it.
type responseConn struct {
	net.Conn
	response *http.ResponseController
	gone     <-chan struct{} // closed when the client has left
}

func (c responseConn) SetWriteDeadline(t time.Time) error { return c.response.SetWriteDeadline(t) }

//go:build long

package drive

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// direct is like [transport], but delivers each request at once, without a cluster.
type direct struct{ to *life }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	request, err := newHTTPRequest(r)
	if err != nil {
		return nil, err
	}
	connection, closeConnection := context.WithCancel(r.Context())
	defer closeConnection()
	return new(clerk).receive(d.to.serveHTTP(connection, &message{body: reflect.ValueOf(request)}), r)
}

type contextKey string

// bothNetworks serves a handler on loopback and through this package, and returns a client for each.
func bothNetworks(t *testing.T, handler http.HandlerFunc) (url string, onLoopback, virtual *http.Client) {
	t.Helper()
	server := httptest.NewUnstartedServer(handler)
	server.Config.BaseContext = func(net.Listener) context.Context { return context.WithValue(t.Context(), contextKey("base"), 1) }
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, contextKey("conn"), 2)
	}
	l := &life{}
	ServerOf(server.Config).register(l)
	server.Start()
	t.Cleanup(func() {
		server.Close()
		delete(Posts.servers, l)
	})
	return server.URL, server.Client(), &http.Client{Transport: direct{l}}
}

// observe returns what a client sees of the response to one request.
func observe(t *testing.T, client *http.Client, method, url string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url+"/a%2Fb?c=d", strings.NewReader("order"))
	require.NoError(t, err)
	request.Host, request.Header["lower-case"] = "shop", []string{"1"}
	r, err := client.Do(request)
	if err != nil {
		return "an error"
	}
	body, err := io.ReadAll(r.Body)
	require.NoError(t, r.Body.Close())
	if err != nil {
		return "an error"
	}
	_, afterClose := r.Body.Read(make([]byte, 1))
	require.NotEmpty(t, r.Header.Get("Date"))
	r.Header.Del("Date")
	return fmt.Sprintln(r.Proto, r.Status, r.Header, r.ContentLength, string(body), r.Trailer, afterClose)
}

func TestResponsesAreThoseOfPackageHTTP(t *testing.T) {
	for name, handler := range map[string]http.HandlerFunc{
		"nothing": func(http.ResponseWriter, *http.Request) {},
		"abort":   func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"late header": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusConflict)
			w.Header().Set("Leader", "2")
			fmt.Fprint(w, "text")
		},
		"request": func(w http.ResponseWriter, r *http.Request) {
			host, _, err := net.SplitHostPort(r.RemoteAddr)
			fmt.Fprintln(w, r.Host, r.RequestURI, r.Header, r.ContentLength, host, err)
		},
		"closed request body": func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintln(w, r.Body.Close())
			_, err := io.ReadAll(r.Body)
			fmt.Fprintln(w, err)
		},
		"context": func(w http.ResponseWriter, r *http.Request) {
			value := r.Context().Value
			fmt.Fprintf(w, "%v %v %T %T", value(contextKey("base")), value(contextKey("conn")), value(http.ServerContextKey), value(http.LocalAddrContextKey))
		},
		"controller": func(w http.ResponseWriter, _ *http.Request) {
			_, hijacks := w.(http.Hijacker)
			fmt.Fprintln(w, hijacks, http.NewResponseController(w).SetWriteDeadline(time.Time{}))
		},
		"informational status, then no content": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusProcessing)
			w.WriteHeader(http.StatusNoContent)
			fmt.Fprint(w, "text")
		},
		"wrong length": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "9")
			fmt.Fprint(w, "text")
		},
		"trailer": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Trailer", "Sum")
			fmt.Fprint(w, "text")
			w.Header().Set("Sum", "4")
		},
		"gzip": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			packed := gzip.NewWriter(w)
			defer packed.Close()
			fmt.Fprint(packed, "text")
		},
	} {
		t.Run(name, func(t *testing.T) {
			url, onLoopback, virtual := bothNetworks(t, handler)
			for _, method := range []string{http.MethodPost, http.MethodHead} {
				require.Equal(t, observe(t, onLoopback, method, url), observe(t, virtual, method, url), method)
			}
		})
	}
}

// TestVariationsOfThePostsService, in package anyraft, requires the same of the virtual network.
func TestPackageHTTPCancelsALateRequest(t *testing.T) {
	for _, body := range []string{"Content-Length: 2\r\n\r\n{}", "Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"} {
		ended := make(chan error)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_ = json.NewDecoder(r.Body).Decode(new(struct{}))
			<-r.Context().Done()
			ended <- r.Context().Err()
		}))
		t.Cleanup(server.Close)
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", server.Listener.Addr().String())
		require.NoError(t, err)
		fmt.Fprint(conn, "POST / HTTP/1.1\r\nHost: shop\r\n"+body)
		require.NoError(t, conn.Close())
		server.Start()
		require.ErrorIs(t, <-ended, context.Canceled)
	}
}

package kvservice

import (
	"bytes"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"raftkv/api"
)

// BenchmarkRequests measures all that a leader does for a request, except the network, the disk and
// Raft. The values have 100 bytes, and the puts have a session.
func BenchmarkRequests(b *testing.B) {
	const keys = 10_000
	value := strings.Repeat("v", 100)
	key := func(body []byte, n int) []byte {
		return strconv.AppendInt(append(body, `{"Key":"key-`...), int64(n*7919%keys), 10)
	}
	put := func(body []byte, n, acked int) []byte {
		body = append(append(key(body, n), `","Value":"`...), value...)
		body = strconv.AppendInt(append(body, `","ClientID":"a client with a usual id","RequestID":`...), int64(n), 10)
		return append(strconv.AppendInt(append(body, `,"AckedThrough":`...), int64(acked), 10), '}')
	}
	batch := func(body []byte, n int) []byte {
		body = append(body, `{"Operations":[`...)
		for i := range 100 {
			body = append(put(append(body, `{"Put":`...), 100*n+i+1, 100*n), "},"...)
		}
		return append(body[:len(body)-1], "]}"...)
	}
	const filled = keys / 100 // the number of batches that fill the store
	for path, next := range map[string]func(body []byte, n int) []byte{
		api.PathGet:   func(body []byte, n int) []byte { return append(key(body, n), `"}`...) },
		api.PathPut:   func(body []byte, n int) []byte { return put(body, keys+n+1, keys+n) },
		api.PathBatch: func(body []byte, n int) []byte { return batch(body, filled+n) },
	} {
		b.Run(path[1:], func(b *testing.B) {
			s, _ := newInstantWith(b, Config{ID: 1, MemoryBytes: 1 << 30, SnapshotBytes: 1 << 30})
			var out fasthttp.RequestCtx
			var in bytes.Reader
			ask := func(path string, body []byte) {
				out.Request.Reset()
				out.Response.Reset()
				out.Request.SetRequestURI(path)
				out.Request.Header.SetMethod(http.MethodPost)
				out.Request.Header.SetContentType("application/json")
				in.Reset(body)
				out.Request.SetBodyStream(&in, len(body))
				if s.serveHTTP(&out); out.Response.StatusCode() != http.StatusOK {
					b.Fatal(out.Response.String())
				}
			}
			var body []byte
			for n := range filled {
				ask(api.PathBatch, batch(body, n))
			}
			b.ReportAllocs()
			for n := 0; b.Loop(); n++ {
				body = next(body[:0], n)
				ask(path, body)
			}
		})
	}
}

package front

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"runtime"

	"github.com/valyala/fasthttp"

	"raftkv/internal/bench/peers/internal/kv"
)

// ServeFast is Serve with the HTTP server and the JSON library of raftkv.
func ServeFast(addr string, s Store) error {
	server := fasthttp.Server{Handler: fastHandler(s), NoDefaultServerHeader: true}
	return server.ListenAndServe(addr)
}

var errUnreadable = errors.New("cannot read the request")

func fastHandler(s Store) fasthttp.RequestHandler {
	return func(c *fasthttp.RequestCtx) {
		if string(c.Path()) == "/metrics" {
			c.SetBodyString(metrics())
			return
		}
		a, err := carryOut(s, string(c.Path()), c.PostBody())
		if err == nil {
			c.SetContentType("application/json")
			err = json.MarshalWrite(c, &a)
		}
		switch {
		case errors.Is(err, errUnreadable):
			c.Error(err.Error(), fasthttp.StatusBadRequest)
		case errors.Is(err, ErrNotLeader):
			c.Error(err.Error(), fasthttp.StatusMisdirectedRequest)
		case err != nil:
			c.Error(err.Error(), fasthttp.StatusServiceUnavailable)
		}
	}
}

func carryOut(s Store, path string, body []byte) (Answer, error) {
	switch path {
	case "/put":
		p, err := read[Put](body)
		if err != nil {
			return Answer{}, err
		}
		result, err := s.Apply(p.append(make([]byte, 0, len(body))))
		return Answer{OK: true, Found: result.Found, Duplicate: result.Duplicate}, err
	case "/batch":
		puts, err := read[[]Put](body)
		if err != nil {
			return Answer{}, err
		}
		entry := make([]byte, 0, len(body))
		for _, p := range puts {
			entry = p.append(entry)
		}
		_, err = s.Apply(entry)
		return Answer{OK: true}, err
	case "/get":
		g, err := read[Get](body)
		if err != nil {
			return Answer{}, err
		}
		value, found, err := s.Get(g.Key)
		return Answer{OK: true, Found: found, Value: value}, err
	case "/leader":
		if !s.Leads() {
			return Answer{}, ErrNotLeader
		}
		return Answer{OK: true}, nil
	}
	return Answer{}, fmt.Errorf("%w: there is no path %s", errUnreadable, path)
}

func read[T Put | []Put | Get](body []byte) (request T, err error) {
	if err := json.Unmarshal(body, &request); err != nil {
		return request, fmt.Errorf("%w: %w", errUnreadable, err)
	}
	return request, nil
}

// metrics returns the answer of /metrics.
func metrics() string {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return fmt.Sprintf("go_memstats_heap_inuse_bytes %d\nsnapshots_total %d\n", m.HeapInuse, kv.Snapshots.Load())
}

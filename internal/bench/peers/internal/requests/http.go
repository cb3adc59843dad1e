package requests

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"
)

// Dialect is how a system writes its requests in JSON.
type Dialect struct {
	// Open returns the identity under which a client writes. It is called before the
	// client's first write, with the same connection.
	Open func(*Conn) (Identity, error)

	// Write appends the body of a request and returns its path. r.Value has its JSON escapes.
	Write func(body []byte, id Identity, r Request) (path string, _ []byte)

	// Good reports whether the answer says that the whole request was carried out. For
	// a Find the key must be there.
	Good func(op Op, answer []byte) bool

	// TLS is nil for plain HTTP. Otherwise it must have a ServerName.
	TLS *tls.Config
}

// Identity tells a client's writes from those of others. A system uses one field.
type Identity struct {
	Number uint64
	Name   string
}

// httpSession is a session in which each client has its own connections.
type httpSession struct {
	dialect Dialect
	asks    atomic.Int32 // the node that all clients ask
	nodes   int
	clients []httpClient
}

type httpClient struct {
	id          Identity
	opened      bool
	connections []*Conn // to each node
	body        []byte
}

// NewSession returns a session of so many clients. They ask the server addrs[first], and
// after an error the next one. timeout is that of one try.
func NewSession(addrs []string, d Dialect, clients, first int, timeout time.Duration) Session {
	s := &httpSession{dialect: d, nodes: len(addrs), clients: make([]httpClient, clients)}
	s.asks.Store(int32(first))
	for i := range s.clients {
		for _, addr := range addrs {
			conn := Dial(addr, timeout)
			conn.tls = d.TLS
			s.clients[i].connections = append(s.clients[i].connections, conn)
		}
	}
	return s
}

func (s *httpSession) Do(client int, r Request) error {
	node := s.asks.Load()
	err := s.ask(&s.clients[client], int(node), r)
	if err != nil {
		// Only the first of the clients that fail here moves all of them on.
		s.asks.CompareAndSwap(node, (node+1)%int32(s.nodes))
	}
	return err
}

func (s *httpSession) ask(c *httpClient, node int, r Request) (err error) {
	if !c.opened && r.Op != Get && r.Op != Find {
		if c.id, err = s.dialect.Open(c.connections[node]); err != nil {
			return err
		}
		c.opened = true
	}
	r.Value = escaped(r.Value)
	path, body := s.dialect.Write(c.body[:0], c.id, r)
	c.body = body
	status, answer, err := c.connections[node].Post(path, body)
	if err != nil {
		return err
	}
	if status != http.StatusOK || !s.dialect.Good(r.Op, answer) {
		return fmt.Errorf("%s: status %d: %.200s", path, status, bytes.TrimSpace(answer))
	}
	return nil
}

func (s *httpSession) Close() {
	for _, c := range s.clients {
		for _, connection := range c.connections {
			connection.Close()
		}
	}
}

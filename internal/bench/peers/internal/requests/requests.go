// Package requests asks a store as cheaply as possible. On a machine where clients and
// servers share two cores, net/http's client would take as much processor time as a
// server.
//
//	requests.go  Request and Load: many clients send requests
//	values.go    JSON documents as values
//	conn.go      Conn, one connection of HTTP/1.1
//	http.go      a Session of such connections, for any store with JSON over HTTP
//	raftkv.go    the JSON of raftkv
package requests

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"time"

	"raftkv/kvclient/load"
)

// Op is a kind of request.
type Op string

// The kinds.
const (
	Put   Op = "put"   // sets a key
	Get   Op = "get"   // a linearizable read
	Find  Op = "find"  // a Get that fails if the key is absent
	Batch Op = "batch" // BatchSize puts in one request: the key and those after it

	Transfer Op = "transfer" // moves 1 from the key to the next one, all or nothing
	Hot      Op = "hot"      // a Transfer that always takes from key 0
)

// Accounts returns the keys of a Transfer or Hot. No other kind of request writes them.
func (r Request) Accounts() (from, to string) {
	first := r.Key
	if r.Op == Hot {
		first = 0
	}
	return "$" + Key(first), "$" + Key(r.Key+1)
}

// BatchSize is how many puts a Batch has. The results count them one by one.
const BatchSize = 100

// Request is one request of a client.
type Request struct {
	Op     Op
	Key    int
	Value  string
	Number uint64 // counts the requests of this client from 1; a retry has the same number
}

// Session sends requests. All clients call Do at the same time, but each client, 0, 1,
// 2 and so on, sends one request at a time.
type Session interface {
	Do(client int, r Request) error
	Close()
}

// Key returns key number i: 16 bytes, in the order of the numbers.
func Key(i int) string { return string(AppendKey(nil, i)) }

// AppendKey adds key number i to b.
func AppendKey(b []byte, i int) []byte {
	b = append(b, "key-000000000000"...)
	for at := len(b) - 1; i > 0; at-- {
		b[at] = byte('0' + i%10)
		i /= 10
	}
	return b
}

// Load is requests of one kind from many clients. Each request is repeated until it is
// answered.
type Load struct {
	// WholeBatches makes a Batch count once in a report. To count ten million puts one by one
	// takes gigabytes, and stops the process for a second.
	WholeBatches bool

	// Documents makes each value a JSON document. Otherwise values have only letters and digits.
	Documents bool

	session Session
	op      Op
	keys    int
	size    int // of the values
	text    string
	clients []sender
}

// sender is what one client has sent.
type sender struct {
	number    uint64
	errors    int
	lastError error
	times     []Times
}

// Times are when a request was first sent and when it was answered.
type Times struct{ Sent, Answered time.Time }

// retryPause is how long a client waits before it repeats a request that failed.
const retryPause = 2 * time.Millisecond

// values is how many different values there are. Each is a part of one random text, so
// they cost nothing, and a store gains little if it compresses them.
const values = 1 << 16

// New returns a load on a session, which must be new: the numbers of requests begin
// at 1.
func New(s Session, op Op, clients, keys, valueBytes int) *Load {
	const letters = "abcdefghijklmnopqrstuvwxyz0123456789"
	var text strings.Builder
	for range values + valueBytes {
		text.WriteByte(letters[rand.IntN(len(letters))])
	}
	return &Load{session: s, op: op, keys: keys, size: valueBytes, text: text.String(), clients: make([]sender, clients)}
}

// Run sends requests for random keys for a time; 0 means until ctx ends.
func (l *Load) Run(ctx context.Context, d time.Duration) load.Report {
	plan := load.Plan{Clients: len(l.clients), Duration: d}
	return load.Run(ctx, plan, func(ctx context.Context, client, _ int) []error {
		return l.do(ctx, client, rand.IntN(l.keys))
	})
}

// Fill puts every key once, in turn.
func (l *Load) Fill(ctx context.Context) load.Report {
	each := 1
	if l.op == Batch {
		each = BatchSize
	}
	plan := load.Plan{Clients: len(l.clients), Calls: (l.keys + each - 1) / each}
	return load.Run(ctx, plan, func(ctx context.Context, client, call int) []error {
		return l.do(ctx, client, call*each)
	})
}

// answered says for each operation of a request that it has no error.
var answered [BatchSize]error

// do sends a request until it is answered. It returns nothing if ctx ended first.
func (l *Load) do(ctx context.Context, client, key int) []error {
	c := &l.clients[client]
	c.number++
	from := rand.IntN(values)
	request := Request{Op: l.op, Key: key, Value: l.text[from : from+l.size], Number: c.number}
	if l.Documents {
		request.Value = document(request.Value)
	}
	sent := time.Now()
	for {
		err := l.session.Do(client, request)
		if err == nil {
			break
		}
		c.errors++
		c.lastError = err
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return nil
		}
	}
	c.times = append(c.times, Times{sent, time.Now()})
	if l.op == Batch && !l.WholeBatches {
		return answered[:]
	}
	return answered[:1]
}

// Errors returns how many tries have failed and were repeated, and one of the errors.
func (l *Load) Errors() (count int, last error) {
	for _, c := range l.clients {
		count += c.errors
		if c.lastError != nil {
			last = c.lastError
		}
	}
	return count, last
}

// Times returns the times of all answered requests, in no order.
func (l *Load) Times() (all []Times) {
	for _, c := range l.clients {
		all = append(all, c.times...)
	}
	return all
}

// ErrNotSupported says that a session does not know this kind of request.
var ErrNotSupported = errors.New("the session does not support this kind of request")

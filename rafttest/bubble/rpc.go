package bubble

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"io"
	"net/rpc"
	"reflect"
	"sync"
	"time"
)

// Client returns a client for package net/rpc. Its calls go to another server, whose
// [Raft] gets the arguments as the request. After the timeout, a call returns an error.
func (s *Server) Client(to int, timeout time.Duration) *rpc.Client {
	return rpc.NewClientWithCodec(&codec{server: s, to: to, timeout: timeout, replies: make(chan reply), closed: make(chan struct{})})
}

// codec is a connection of package net/rpc.
type codec struct {
	server  *Server
	to      int
	timeout time.Duration
	replies chan reply
	latest  reply
	closed  chan struct{}
	once    sync.Once
}

type reply struct {
	seq    uint64
	method string
	value  any
	err    error
}

func (c *codec) WriteRequest(r *rpc.Request, args any) error {
	got, wait := reply{seq: r.Seq, method: r.ServiceMethod}, c.server.ask(c.to, args)
	go func() {
		got.value, got.err = wait(c.timeout)
		select {
		case c.replies <- got:
		case <-c.closed:
		}
	}()
	return nil
}

func (c *codec) ReadResponseHeader(r *rpc.Response) error {
	select {
	case c.latest = <-c.replies:
	case <-c.closed:
		return io.EOF
	}
	r.Seq, r.ServiceMethod = c.latest.seq, c.latest.method
	if c.latest.err != nil {
		r.Error = c.latest.err.Error()
	}
	return nil
}

func (c *codec) ReadResponseBody(body any) error {
	if body != nil {
		reflect.ValueOf(body).Elem().Set(reflect.ValueOf(c.latest.value))
	}
	return nil
}

func (c *codec) Close() error {
	c.once.Do(func() { close(c.closed) })
	return nil
}

// A copier is both ends of a gob stream. It is used again, because a new stream would spend most of
// its time on the description of the message's type.
type copier struct {
	*gob.Encoder
	*gob.Decoder
}

var copiers = sync.Pool{New: func() any {
	var b bytes.Buffer
	return &copier{gob.NewEncoder(&b), gob.NewDecoder(&b)}
}}

// clone returns a copy of a message, so that two servers never share memory.
func clone(message any) any {
	c := copiers.Get().(*copier)
	to := reflect.New(reflect.TypeOf(message))
	err := c.Encode(message)
	if err == nil {
		err = c.DecodeValue(to)
	}
	if err != nil {
		panic(fmt.Sprintf("package bubble cannot copy a %T: %v", message, err))
	}
	copiers.Put(c)
	return to.Elem().Interface()
}

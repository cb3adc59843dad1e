package main

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// hedge implements hedged requests: while a call has no answer, it sends further copies, and returns the
// first answer. The etcd client uses the members round robin, and needs 12 s to notice that a member
// hangs, which is too long for the renewal of a lock. All calls of a gateway are idempotent, so the copies
// are safe.
type hedge struct {
	members int
	usual   atomic.Int64 // how long the last answer has taken, as a time.Duration
}

func (h *hedge) intercept(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, options ...grpc.CallOption) error {
	deadline, limited := ctx.Deadline()
	message, ok := reply.(proto.Message)
	if h.members == 1 || !limited || !ok {
		return call(ctx, method, request, reply, conn, options...)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		reply proto.Message
		took  time.Duration
		err   error
	}
	first := make(chan answer, 1)
	// A call with a long deadline transfers much data, so wait longer before sending a copy. Also wait
	// longer if the last answer was slow: if all members are slow, copies only add to their load.
	limit := time.Until(deadline)
	least := max(limit/16, 2*time.Duration(h.usual.Load()), time.Millisecond)
	for wait := least; ; wait = max(least, min(2*wait, limit/4)) {
		a := answer{reply: proto.Clone(message)}
		go func() {
			began := time.Now()
			a.err = call(ctx, method, request, a.reply, conn, options...)
			a.took = time.Since(began)
			select {
			case first <- a:
			default:
			}
		}()
		select {
		case a := <-first:
			if a.err == nil {
				h.usual.Store(int64(a.took))
				proto.Merge(message, a.reply)
			}
			return a.err
		case <-time.After(wait):
		}
	}
}

package sessions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// attemptTime limits the first attempt. A server that hangs must not hold a client for longer. After
// each timeout the limit doubles, because the work itself can be slow.
var attemptTime = 2 * time.Second

// repeat sends an operation until etcd answers or refuses it, or ctx ends. The operation
// must do no harm if it is carried out twice. maybe is true if an attempt without an answer
// may have been carried out.
func repeat(ctx context.Context, kv clientv3.KV, op clientv3.Op) (r clientv3.OpResponse, maybe bool, err error) {
	try(ctx, func(ctx context.Context) (final bool) {
		r, err = kv.Do(ctx, op)
		final = err == nil || refused(err) || full(err)
		maybe = maybe || !final
		return final
	})
	return r, maybe, err
}

// whileOpen returns a context that also ends when the client is closed. The errors of a closed client
// look like those of a broken connection, so try would go on for ever.
func whileOpen(ctx context.Context, client *clientv3.Client) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	if client.Ctx() == nil { // the program has put the client together itself
		return ctx, cancel
	}
	stop := context.AfterFunc(client.Ctx(), cancel)
	return ctx, func() { stop(); cancel() }
}

// try calls attempt until it returns true, or ctx ends.
func try(ctx context.Context, attempt func(ctx context.Context) (final bool)) {
	limit := attemptTime
	for pause := time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		// A member that is cut off refuses at once, and the next attempt goes to another one.
		limited, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), limit)
		final := attempt(limited)
		if limited.Err() != nil {
			limit *= 2
		}
		cancel()
		if final {
			return
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// refused reports whether an error says that etcd has not carried out the operation and
// never will. After all other errors it may have.
func refused(err error) bool {
	switch code(err) {
	case codes.InvalidArgument, codes.NotFound, codes.OutOfRange, codes.PermissionDenied, codes.FailedPrecondition, codes.Unauthenticated:
		return true
	}
	return errors.Is(err, ErrExpired) || errors.Is(err, ErrDeletesSession) // of a session that is the client's KV
}

// full reports whether etcd, or the connection, had no room for the operation or for its
// answer. If a write exceeds etcd's quota, etcd carries it out and then answers "no space".
func full(err error) bool { return code(err) == codes.ResourceExhausted }

func code(err error) codes.Code {
	var e rpctypes.EtcdError
	if errors.As(err, &e) {
		return e.Code()
	}
	return status.Code(err)
}

// describe returns the error for the caller. unknown says that an earlier attempt may have
// been carried out.
func describe(unknown bool, err error) error {
	if unknown {
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	return err
}

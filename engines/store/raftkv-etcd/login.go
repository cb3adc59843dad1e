package main

import (
	"context"
	"errors"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// login adds a user's token to each call, and logs in again if etcd refuses the token.
//
// The etcd client can do that itself, but it also sends the refused token with the new login. etcd 3.4
// refuses such a login, so the client never recovers. login does not handle streaming calls, because a
// gateway makes none.
type login struct {
	user, password string
	token          atomic.Pointer[string] // nil before the first login; "" if etcd has no users
}

func (l *login) intercept(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if l.user == "" || method == pb.Auth_Authenticate_FullMethodName {
		return call(ctx, method, request, reply, conn, options...)
	}
	send := func(token string) error {
		if token == "" {
			return call(ctx, method, request, reply, conn, options...)
		}
		return call(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token), method, request, reply, conn, options...)
	}
	if token := l.token.Load(); token != nil {
		if err := send(*token); !needsLogin(err) {
			return err
		}
	}
	r, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: l.user, Password: l.password}, grpc.WaitForReady(true))
	if err != nil && !errors.Is(rpctypes.Error(err), rpctypes.ErrAuthNotEnabled) {
		return err
	}
	l.token.Store(new(r.GetToken()))
	return send(r.GetToken())
}

// needsLogin reports whether etcd has refused a call because its token is missing, has expired, or is
// older than a change of the users.
func needsLogin(err error) bool {
	if err == nil {
		return false
	}
	const oldRevision = "auth: revision in header is old" // how etcd 3.4 says ErrAuthOldRevision
	cause := rpctypes.Error(err)
	return errors.Is(cause, rpctypes.ErrUserEmpty) || errors.Is(cause, rpctypes.ErrInvalidAuthToken) ||
		errors.Is(cause, rpctypes.ErrAuthOldRevision) || rpctypes.ErrorDesc(err) == oldRevision
}

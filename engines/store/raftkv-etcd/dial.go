package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
)

// dial returns an etcd client. Like etcdctl, it takes the certificates and the user from the ETCDCTL_…
// environment variables. The client logs in when it makes its first call.
func dial(endpoints []string, more ...grpc.DialOption) (*clientv3.Client, error) {
	user, password := os.Getenv("ETCDCTL_USER"), os.Getenv("ETCDCTL_PASSWORD")
	if password == "" {
		user, password, _ = strings.Cut(user, ":")
	}
	if (user == "") != (password == "") {
		return nil, errors.New("a user needs a password; set ETCDCTL_USER=NAME and ETCDCTL_PASSWORD, or ETCDCTL_USER=NAME:PASSWORD")
	}
	config, err := clientv3.NewClientConfig(&clientv3.ConfigSpec{
		Endpoints: endpoints, DialTimeout: startTimeout, KeepAliveTime: 10 * time.Second, KeepAliveTimeout: callTimeout,
		Secure: &clientv3.SecureConfig{
			Cacert: os.Getenv("ETCDCTL_CACERT"), Cert: os.Getenv("ETCDCTL_CERT"), Key: os.Getenv("ETCDCTL_KEY"),
			InsecureTransport: true, // connect without TLS, but only if the three variables above are empty
		},
	}, zap.NewNop())
	if err != nil {
		return nil, err
	}
	pauses := backoff.DefaultConfig
	pauses.MaxDelay = time.Second // gRPC's own pause between two connections grows to two minutes
	config.Logger = zap.NewNop()
	config.DialOptions = append([]grpc.DialOption{
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: pauses, MinConnectTimeout: startTimeout}),
		grpc.WithChainUnaryInterceptor((&hedge{members: len(endpoints)}).intercept,
			skipLeaderless(4*len(endpoints)), (&login{user: user, password: password}).intercept),
	}, more...)
	return clientv3.New(*config)
}

// skipLeaderless returns an interceptor that tells etcd to refuse a call if the member has no leader. The
// interceptor then retries the call, which goes to the next member. This is needed because the etcd client
// uses the members round robin, but does not skip a member without a leader, and never retries a
// transaction by itself. The retry is safe because all transactions that this program sends are
// idempotent.
func skipLeaderless(attempts int) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, options ...grpc.CallOption) (err error) {
		ctx = clientv3.WithRequireLeader(ctx)
		for range attempts {
			if err = call(ctx, method, request, reply, conn, options...); !errors.Is(rpctypes.Error(err), rpctypes.ErrNoLeader) {
				break
			}
		}
		return err
	}
}

// untilEtcdLeads calls the function try again and again while etcd answers that it is unavailable, as it
// does during an election. If this program starts at that moment, it must wait, not exit. The first
// refusal is written to log.
func untilEtcdLeads(ctx context.Context, log io.Writer, try func() error) error {
	for first := true; ; first = false {
		err := try()
		refusal, ok := errors.AsType[rpctypes.EtcdError](rpctypes.Error(err))
		if !ok || refusal.Code() != codes.Unavailable {
			return err
		}
		if first {
			_, _ = fmt.Fprintf(log, "waiting for etcd: %v\n", err)
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return err
		}
	}
}

// lastCallError keeps the last error of a gRPC call. At a deadline the etcd client drops that error,
// although only that error distinguishes a wrong certificate from a server that is down.
type lastCallError struct{ last atomic.Pointer[error] }

func (t *lastCallError) note(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := call(ctx, method, request, reply, conn, options...)
	if err != nil {
		t.last.Store(&err)
	}
	return err
}

// explain adds the last gRPC error to err if err is a timeout. It returns any other error unchanged.
func (t *lastCallError) explain(err error) error {
	if last := t.last.Load(); last != nil && errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", err, *last)
	}
	return err
}

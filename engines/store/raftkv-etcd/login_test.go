package main

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"raftkv/engines/etcd/etcdtest"
	"raftkv/kvservice"
)

// oldEtcd treats tokens as etcd 3.4.16 does: it also checks the token of a login.
type oldEtcd struct {
	pb.UnimplementedAuthServer
	pb.UnimplementedKVServer

	token   atomic.Pointer[string] // the valid one
	refusal error                  // of any other
	logins  atomic.Int64
}

func (e *oldEtcd) check(ctx context.Context, without error) error {
	switch sent := metadata.ValueFromIncomingContext(ctx, rpctypes.TokenFieldNameGRPC); {
	case len(sent) == 0:
		return without
	case sent[0] != *e.token.Load():
		return e.refusal
	}
	return nil
}

func (e *oldEtcd) Authenticate(ctx context.Context, _ *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	e.logins.Add(1)
	return &pb.AuthenticateResponse{Token: *e.token.Load()}, e.check(ctx, nil)
}

func (e *oldEtcd) Range(ctx context.Context, _ *pb.RangeRequest) (*pb.RangeResponse, error) {
	return new(pb.RangeResponse), e.check(ctx, rpctypes.ErrGRPCUserEmpty)
}

func TestLoginAgainOnAnOldEtcd(t *testing.T) {
	t.Setenv("ETCDCTL_USER", "writer:secret")
	for _, refusal := range []error{
		rpctypes.ErrGRPCInvalidAuthToken, rpctypes.ErrGRPCAuthOldRevision, errors.New("auth: revision in header is old"),
	} {
		t.Run(rpctypes.ErrorDesc(refusal), func(t *testing.T) {
			etcd, server := &oldEtcd{refusal: refusal}, grpc.NewServer()
			etcd.token.Store(new("first"))
			pb.RegisterAuthServer(server, etcd)
			pb.RegisterKVServer(server, etcd)
			l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
			require.NoError(t, err)
			go func() { _ = server.Serve(l) }()
			t.Cleanup(server.Stop)
			client, err := dial([]string{l.Addr().String()})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, client.Close()) })
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			for _, token := range []string{"first", "first", "second", "second"} {
				etcd.token.Store(&token)
				_, err = client.Get(ctx, "x")
				require.NoError(t, err, token)
			}
			require.EqualValues(t, 2, etcd.logins.Load())
		})
	}
}

// No request is repeated here, except after the restart.
func TestSystemLoginAgain(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(key, []byte(rand.Text()), 0o600))
	for name, tokens := range map[string]string{"simple": "simple", "jwt": "jwt,sign-method=HS256,ttl=2s,priv-key=" + key} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("ETCDCTL_USER", "writer:"+etcdtest.Password)
			etcd := etcdtest.New(t, 1, "--auth-token", tokens)
			s := serve(t, etcd)
			etcd.RequireUsers("test/")
			require.Equal(t, "applied", s.post("x").Outcome, "after etcd has begun to ask for users")
			_, err := etcd.Dial().UserAdd(t.Context(), "other", etcdtest.Password)
			require.NoError(t, err)
			require.Equal(t, "applied", s.post("x").Outcome, "after a change of the users")
			if name == "jwt" {
				time.Sleep(3 * time.Second) // only etcd's clock ends a token
				require.Equal(t, "applied", s.post("x").Outcome, "after the token has expired")
			}
			before := s.value("x")
			etcd.Kill(0)
			etcd.Start(0)
			s.add("x", "!")
			require.Equal(t, before+"!", s.value("x"))

			t.Setenv("ETCDCTL_USER", "writer:wrong")
			client, err := dial(etcd.Clients)
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, client.Close()) })
			require.ErrorIs(t, configure(t.Context(), new(kvservice.NodeConfig), client, "test/"), rpctypes.ErrAuthFailed)
		})
	}
}

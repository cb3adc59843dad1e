package main

import (
	"context"
	"fmt"
	"net"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"raftkv/api"
	"raftkv/engines/etcd/etcdtest"
	"raftkv/engines/store/engine"
	"raftkv/kvclient"
	"raftkv/kvservice"
)

// lines is a log that a test can read.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lines) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func (s *served) awaitLog(text string) {
	s.t.Helper()
	require.Eventually(s.t, func() bool { return s.log.count(text) > 0 }, time.Minute, 10*time.Millisecond, text)
}

// The test retries no request, so each request must succeed at once.
func TestSystemOneMemberCutOff(t *testing.T) {
	// Elections that a busy machine causes would fail requests, too.
	etcd := etcdtest.New(t, 3, "--election-timeout", "1500")
	etcd.RequireUsers("test/")
	t.Setenv("ETCDCTL_USER", "writer")
	t.Setenv("ETCDCTL_PASSWORD", etcdtest.Password)
	s := serve(t, etcd)
	etcd.Cut((etcd.Leader() + 1) % 3)
	for n := range 90 {
		require.Equal(t, struct{ Outcome, Error string }{"applied", ""}, s.post("x"), "write %d", n)
		require.Equal(t, struct{ Outcome, Error string }{"applied", ""}, s.postTo(api.PathGet, `{"Key":"x"}`), "read %d", n)
	}
	s.cutLog()
	etcd.Compact()
	require.Len(t, serve(t, etcd).value("x"), 90)
}

// The gateway has a member that accepts calls and never answers. No request is repeated here.
func TestSystemOneMemberHangs(t *testing.T) {
	set(t, &callTimeout, 8*time.Second)
	etcd := etcdtest.New(t, 1)
	var asked atomic.Int64
	hanging := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
		asked.Add(1)
		<-call.Context().Done()
		return call.Context().Err()
	}))
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var serving sync.WaitGroup
	serving.Go(func() { assert.NoError(t, hanging.Serve(listener)) })
	t.Cleanup(func() { hanging.Stop(); serving.Wait() })

	s := serve(t, &etcdtest.Cluster{Clients: []string{etcd.Clients[0], listener.Addr().String()}})
	before := asked.Load()
	for n := range 3 {
		require.Equal(t, struct{ Outcome, Error string }{"applied", ""}, s.post("x"), "write %d", n)
	}
	require.Equal(t, "...", s.value("x"))
	require.Greater(t, asked.Load(), before)
}

// Each answer of etcd takes longer than maxSkew, the tolerated difference between the clocks of two
// gateways.
func TestSystemKeyExpiresWhileEtcdIsSlow(t *testing.T) {
	var slow atomic.Bool
	s := start(t, etcdtest.New(t, 1), grpc.WithChainUnaryInterceptor(
		func(ctx context.Context, method string, q, r any, c *grpc.ClientConn, call grpc.UnaryInvoker, o ...grpc.CallOption) error {
			if slow.Load() {
				defer time.Sleep(maxSkew + 100*time.Millisecond)
			}
			return call(ctx, method, q, r, c, o...)
		}))
	s.add("started", ".")
	slow.Store(true)
	require.Equal(t, "applied", s.postTo(api.PathPut, `{"Key":"lock","Value":"holder","TTLMillis":2000}`).Outcome)
	for range 2 {
		require.Equal(t, "applied", s.post("x").Outcome)
	}
	got, err := s.Get(t.Context(), "lock", kvclient.WithConsistency(api.ConsistencyStale))
	require.NoError(t, err)
	require.False(t, got.KeyFound)
}

func TestSystemCausesAreNamed(t *testing.T) {
	etcd := etcdtest.New(t, 1)
	etcd.RequireUsers("test/")
	t.Setenv("ETCDCTL_USER", "reader")
	_, err := dial(etcd.Clients)
	require.ErrorContains(t, err, "a user needs a password")

	t.Setenv("ETCDCTL_USER", "reader:"+etcdtest.Password)
	start(t, etcd).awaitLog("permission denied")

	t.Setenv("ETCDCTL_USER", "")
	stranger := httptest.NewUnstartedServer(nil) // no CA of this machine has signed its certificate
	stranger.EnableHTTP2 = true
	stranger.StartTLS()
	defer stranger.Close()
	set(t, &startTimeout, 2*time.Second)
	var lastError lastCallError
	client, err := dial(engine.List(" "+stranger.URL+",\n"), grpc.WithChainUnaryInterceptor(lastError.note))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, client.Close()) })
	err = lastError.explain(configure(t.Context(), new(kvservice.NodeConfig), client, "test/"))
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorContains(t, err, "certificate")
}

// fill writes keys with values of the given size. The keys are named by their numbers.
func (s *served) fill(keys, size int) {
	s.t.Helper()
	for n := range keys {
		_, err := s.Put(s.t.Context(), fmt.Sprint(n), strings.Repeat("x", size))
		require.NoError(s.t, err, "key %d", n)
	}
}

// New data needs no snapshot, because the log is no larger. Data that is rewritten does.
func TestSystemSnapshotOnlyIfItSavesRoom(t *testing.T) {
	set(t, &leastLogBytes, 1<<20)
	s := serve(t, etcdtest.New(t, 1, "--quota-backend-bytes", fmt.Sprint(40<<20)))
	s.fill(52, 500_000)
	s.awaitLog("--quota-backend-bytes")
	require.Zero(t, s.log.count("snapshot taken"))

	s = serve(t, etcdtest.New(t, 1))
	for range 6 {
		s.fill(1, 500_000)
	}
	s.awaitLog("snapshot taken")
	require.Zero(t, s.log.count("filling up"))
}

func TestSystemSnapshotRemovesUnfinishedOnes(t *testing.T) {
	etcd := etcdtest.New(t, 1)
	s := serve(t, etcd)
	client, err := dial(etcd.Clients)
	require.NoError(t, err)
	defer client.Close()
	abandoned := "test/" + fmt.Sprintf(snapshotKeys, 1) + "KILLED/00000000"
	_, err = client.Put(t.Context(), abandoned, "the first piece")
	require.NoError(t, err)

	_, err = s.TakeSnapshot(t.Context(), s.node.HTTPAddr())
	require.NoError(t, err)
	pieces, err := client.Get(t.Context(), "test/snapshot/", clientv3.WithPrefix())
	require.NoError(t, err)
	require.Len(t, pieces.Kvs, 1)
	require.NotEqual(t, abandoned, string(pieces.Kvs[0].Key))
}

// gRPC limits an answer to 2 GiB, and etcd can hold more. Here the limit is smaller.
func TestSystemSnapshotLargerThanAnAnswer(t *testing.T) {
	set(t, &piecesAtOnce, 2)
	etcd := etcdtest.New(t, 1)
	s := serve(t, etcd)
	s.fill(9, pieceBytes/2)
	s.cutLog()
	limit := func(ctx context.Context, method string, q, r any, c *grpc.ClientConn, call grpc.UnaryInvoker, o ...grpc.CallOption) error {
		return call(ctx, method, q, r, c, append(o, grpc.MaxCallRecvMsgSize(3*pieceBytes))...)
	}
	late := start(t, etcd, grpc.WithChainUnaryInterceptor(limit))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for n := range 9 {
		r, err := late.Get(ctx, fmt.Sprint(n))
		require.NoError(t, err)
		require.Len(t, r.Value, pieceBytes/2)
	}
}

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"raftkv/api"
	"raftkv/engines/etcd/etcdtest"
	"raftkv/internal/chaos"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/kvservice/store"
)

// The chaos starts this test program as its server.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "serve" {
		main()
		return
	}
	callTimeout = time.Minute // only the test makes a call fail
	m.Run()
}

var kills = flag.Int("kills", 6, "of gateways in TestSystemChaos; one turn of all faults has 5")

// etcdKiller is the log of the chaos. With every third line it kills the leader of etcd, compacts,
// and cuts another member off until the next time.
type etcdKiller struct {
	*etcdtest.Cluster
	t     *testing.T
	lines int
}

func (k *etcdKiller) Write(line []byte) (int, error) {
	if k.lines++; k.lines%3 == 0 {
		k.Heal()
		leader := k.Leader()
		k.Kill(leader)
		k.Start(leader)
		k.Compact()
		k.Cut((leader + 1) % 3)
	}
	return k.t.Output().Write(line)
}

func TestSystemChaos(t *testing.T) {
	etcd := &etcdKiller{Cluster: etcdtest.New(t, 3), t: t}
	etcd.RequireUsers("chaos-")
	t.Setenv("ETCDCTL_USER", "writer:"+etcdtest.Password)
	report, err := chaos.Run(t.Context(), chaos.Config{
		Binary: os.Args[0], Etcd: strings.Join(etcd.Clients, ","), Dir: t.TempDir(), Log: etcd, Seed: 1,
		Faults: chaos.GatewayFaults, Kills: *kills,
	})
	t.Logf("%v; %d leaders of etcd killed", report, etcd.lines/3)
	require.NoError(t, err)
	require.NotZero(t, report.Applied)
}

// served is a gateway in this process, with a client that knows no other gateway.
type served struct {
	*kvclient.KVClient
	t     *testing.T
	node  *kvservice.Node
	log   lines
	fault atomic.Pointer[func(send func() error) error] // replaces the next write to etcd
}

// serve starts a gateway and waits until it takes writes.
func serve(t *testing.T, etcd *etcdtest.Cluster) *served {
	s := start(t, etcd)
	s.add("started", ".")
	return s
}

func start(t *testing.T, etcd *etcdtest.Cluster, more ...grpc.DialOption) *served {
	s := &served{t: t}
	intercept := func(ctx context.Context, method string, q, r any, c *grpc.ClientConn, call grpc.UnaryInvoker, o ...grpc.CallOption) error {
		send := func() error { return call(ctx, method, q, r, c, o...) }
		if txn, ok := q.(*pb.TxnRequest); ok && len(txn.Success) > 0 && s.fault.Load() != nil {
			return (*s.fault.Swap(nil))(send)
		}
		return send()
	}
	client, err := dial(etcd.Clients, append(more, grpc.WithChainUnaryInterceptor(intercept))...)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	config := kvservice.NodeConfig{ID: self, HTTPAddr: "127.0.0.1:0", Logger: slog.New(slog.NewTextHandler(&s.log, nil))}
	require.NoError(t, configure(t.Context(), &config, client, "test/"))
	s.node, err = kvservice.Start(config)
	require.NoError(t, err)
	s.KVClient = kvclient.New([]string{s.node.HTTPAddr()}, kvclient.WithDefaultTimeout(time.Minute))
	t.Cleanup(func() { s.Close(); s.node.StopNow(); s.node.Stop() })
	return s
}

func (s *served) add(key, value string, options ...kvclient.WriteOption) {
	_, err := s.Append(s.t.Context(), key, value, options...)
	assert.NoError(s.t, err)
}

func (s *served) value(key string) string {
	r, err := s.Get(s.t.Context(), key)
	assert.NoError(s.t, err)
	return r.Value
}

// cutLog takes two snapshots, so that etcd loses all batches from before the call.
func (s *served) cutLog() {
	for range 2 {
		s.add("cut", ".")
		_, err := s.TakeSnapshot(s.t.Context(), s.node.HTTPAddr())
		assert.NoError(s.t, err)
	}
}

// post appends a dot with one request that has no session.
func (s *served) post(key string) (answer struct{ Outcome, Error string }) {
	return s.postTo(api.PathAppend, `{"Key":"`+key+`","Value":"."}`)
}

func (s *served) postTo(path, body string) (answer struct{ Outcome, Error string }) {
	r, err := http.Post("http://"+s.node.HTTPAddr()+path, "application/json", strings.NewReader(body))
	require.NoError(s.t, err)
	defer r.Body.Close()
	require.NoError(s.t, json.NewDecoder(r.Body).Decode(&answer))
	return answer
}

// Gateways write at the same time and cut the log. Each write can be read at the next gateway.
func TestSystemSideBySide(t *testing.T) {
	etcd := etcdtest.New(t, 1)
	all := []*served{serve(t, etcd), serve(t, etcd), serve(t, etcd)}
	large := strings.Repeat("x", pieceBytes) // so a snapshot has two pieces
	all[0].add("large", large)
	var running sync.WaitGroup
	for i, s := range all {
		running.Go(func() {
			for n := range 50 {
				token := fmt.Sprintf("<%d.%d>", i, n)
				s.add("x", token)
				assert.Equal(t, 1, strings.Count(all[(i+1)%3].value("x"), token), token)
				if n == 25 {
					s.cutLog()
				}
			}
		})
	}
	running.Wait()
	r, err := etcd.Dial().Get(t.Context(), "test/"+logKey(1))
	require.NoError(t, err)
	require.Zero(t, r.Count, "the log was not cut")
	late := serve(t, etcd)
	require.Equal(t, 150, strings.Count(late.value("x"), "<"))
	require.True(t, large == late.value("large"))
}

// etcd carries out a write, and the gateway hears something else.
func TestSystemCarriedOutOnce(t *testing.T) {
	etcd := etcdtest.New(t, 1)
	s, other := serve(t, etcd), serve(t, etcd)
	for _, c := range []struct {
		name, outcome string
		then          func(send func() error) error
	}{
		{"answer lost", "unknown", func(func() error) error { return errors.New("the connection broke") }},
		{"no space", "unknown", func(func() error) error { return rpctypes.ErrGRPCNoSpace }},
		{"sent twice", "applied", func(send func() error) error { return send() }},
		{"sent again after a snapshot", "unknown", func(send func() error) error { other.cutLog(); return send() }},
	} {
		require.Empty(t, s.value(c.name)) // s has read the whole log, so its transaction succeeds
		s.fault.Store(new(func(send func() error) error { return cmp.Or(send(), c.then(send)) }))
		require.Equal(t, c.outcome, s.post(c.name).Outcome, c.name)
		require.Equal(t, ".", s.value(c.name), c.name)
	}
}

// The store is idle for longer than it remembers requests. Then a new gateway takes a request,
// and the client repeats it at the old gateway.
func TestSystemOldGatewayKeepsNewSessions(t *testing.T) {
	var idle atomic.Int64
	usual := millis
	millis = func() int64 { return usual() + idle.Load() }
	t.Cleanup(func() { millis = usual })
	etcd := etcdtest.New(t, 1)
	old := serve(t, etcd)
	idle.Store(2 * int64(store.DefaultSettings().RetentionMillis))
	serve(t, etcd).add("x", ".", kvclient.WithIdempotencyKey("order"))
	require.Equal(t, ".", old.value("x"))
	old.add("x", ".", kvclient.WithIdempotencyKey("order"))
	require.Equal(t, ".", old.value("x"))

	idle.Add(idle.Load())
	old.add("x", ".", kvclient.WithIdempotencyKey("order"))
	require.Equal(t, "..", old.value("x"), "log time stands still")
}

func TestSystemRefusals(t *testing.T) {
	etcd := etcdtest.New(t, 1)
	s, operator, ctx := serve(t, etcd), etcd.Dial(), t.Context()
	_, err := s.Members(ctx)
	require.ErrorContains(t, err, "has no members")
	_, err = s.TransferLeadership(ctx, 2)
	require.ErrorContains(t, err, "gateways have no leader")
	large := strings.Repeat("x", 1<<20)
	_, err = s.CAS(ctx, "x", large, large)
	require.ErrorContains(t, err, "the limit on etcd")

	full := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE}
	_, err = pb.NewMaintenanceClient(operator.ActiveConnection()).Alarm(ctx, full)
	require.NoError(t, err)
	require.Contains(t, s.post("x").Error, "database space exceeded")
	require.Equal(t, ".", s.value("started"))

	s.Close()
	_, err = operator.Delete(ctx, "test/", clientv3.WithPrefix())
	require.NoError(t, err)
	<-s.node.Done()
	require.ErrorContains(t, s.node.Err(), "does not continue")
}

package main

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"raftkv/api"
	"raftkv/engines/etcd/etcdtest"
	"raftkv/engines/store/engine"
	"raftkv/engines/store/internal/recipes"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/server"
)

// set changes a variable of the program for one test.
func set[T any](t *testing.T, variable *T, value T) {
	t.Helper()
	usual := *variable
	*variable = value
	t.Cleanup(func() { *variable = usual })
}

func TestSystemRecipes(t *testing.T) {
	etcd := etcdtest.New(t, 1)
	recipes.Run(t, serve(t, etcd).node.HTTPAddr(), serve(t, etcd).node.HTTPAddr())
}

// The clock of one gateway runs ahead while the store is idle. Then the other gateway puts a key with a
// TTL, and both gateways write ticks.
func TestSystemLifetimeWithDifferentClocks(t *testing.T) {
	set(t, &slowFor, 0) // the bound is that for a fast etcd, also on a busy machine
	etcd := etcdtest.New(t, 1)
	slow := serve(t, etcd)
	var ahead atomic.Int64
	usual := millis
	set(t, &millis, func() int64 { return usual() + ahead.Load() })
	fast := serve(t, etcd)
	const ttl = 1500 * time.Millisecond
	for _, skew := range []time.Duration{900 * time.Millisecond, time.Hour} {
		ahead.Add(skew.Milliseconds())
		sent := time.Now()
		_, err := slow.Put(t.Context(), "brief", "v", kvclient.TTL(ttl))
		require.NoError(t, err)
		fast.add("other", ".")
		require.Eventually(t, func() bool { return fast.value("brief") == "" }, time.Minute, 10*time.Millisecond)
		require.GreaterOrEqual(t, time.Since(sent), ttl-time.Second, skew)
		require.Empty(t, slow.value("brief"))
	}
}

// beginInFormat1 writes the first two entries of a log as the gateway of an older release did.
func beginInFormat1(t *testing.T, etcd *etcdtest.Cluster) {
	settings := store.Command{Kind: store.KindSettings, Settings: store.DefaultSettings()}
	first := engine.Encode(nil, &batch{ID: "older", First: 1, Commands: [][]byte{nil, settings.Encode()}})
	_, err := etcd.Dial().Txn(t.Context()).
		Then(clientv3.OpPut("test/"+logKey(2), string(first)), clientv3.OpPut("test/"+headKey, "")).
		Commit()
	require.NoError(t, err)
}

// The service is slow, so the gateway has read the whole log before the first entry is applied.
func TestSystemNewGatewayKeepsTheFormat(t *testing.T) {
	etcd := etcdtest.New(t, 1)
	beginInFormat1(t, etcd)
	config := kvservice.NodeConfig{ID: self, HTTPAddr: "127.0.0.1:0"}
	require.NoError(t, configure(t.Context(), &config, etcd.Dial(), "test/"))
	open := config.Open
	config.Open = func(c server.NodeConfig, service *kvservice.KVService) (kvservice.Engine, error) {
		delayed, applied := make(chan raft.CommitEntry, 16), c.CommitChan
		time.AfterFunc(300*time.Millisecond, func() {
			defer close(applied)
			for entry := range delayed {
				applied <- entry
			}
		})
		c.CommitChan = delayed
		return open(c, service)
	}
	node, err := kvservice.Start(config)
	require.NoError(t, err)
	defer func() { require.NoError(t, node.Stop()) }()
	client := kvclient.New([]string{node.HTTPAddr()}, kvclient.WithDefaultTimeout(time.Minute))
	defer client.Close()

	_, err = client.Put(t.Context(), "x", "1")
	require.NoError(t, err)
	status, err := client.Status(t.Context(), node.HTTPAddr())
	require.NoError(t, err)
	require.Equal(t, api.FormatFirst, status.Format)
}

// An older release has created the store. One gateway upgrades the store, and the other gateway has not
// read the upgrade from the log yet.
func TestSystemLaggingGatewayAfterUpgrade(t *testing.T) {
	set(t, &pollEvery, time.Hour)
	etcd := etcdtest.New(t, 1)
	beginInFormat1(t, etcd)

	upgrading, lagging := serve(t, etcd), serve(t, etcd)
	_, err := lagging.Add(t.Context(), "n", 1)
	require.ErrorContains(t, err, "NotUpgraded")
	_, err = upgrading.Upgrade(t.Context())
	require.NoError(t, err)
	status, err := lagging.Status(t.Context(), lagging.node.HTTPAddr())
	require.NoError(t, err)
	require.Equal(t, 1, status.Format)
	sum, err := lagging.Add(t.Context(), "n", 1)
	require.NoError(t, err)
	require.EqualValues(t, 1, sum)
}

func TestSystemWatchAndLockAcrossGateways(t *testing.T) {
	etcd := etcdtest.New(t, 1)
	ann, bob := serve(t, etcd), serve(t, etcd)
	held, err := ann.Lock(t.Context(), "lock", "ann", time.Minute)
	require.NoError(t, err)
	for items, err := range bob.Watch(t.Context(), kvclient.Watch{Key: "lock"}) {
		require.NoError(t, err)
		if len(items) == 0 {
			break
		}
		require.NoError(t, held.Unlock(t.Context()))
	}
	next, err := bob.Lock(t.Context(), "lock", "bob", time.Minute)
	require.NoError(t, err)
	require.Greater(t, next.Token(), held.Token())
	_, err = ann.Txn(t.Context(), []kvclient.Write{held.Check()})
	require.ErrorIs(t, err, kvclient.ErrConditionFailed)
}

package main

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/engines/store/internal/recipes"
	"raftkv/internal/kv/ports"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
)

// All recipes work. Then a key outlives its leader, and expires under the next one.
func TestSystemRecipes(t *testing.T) {
	members, listeners := map[raft.ServerID]string{}, map[raft.ServerID]net.Listener{}
	for id := raft.ServerID(1); id <= 3; id++ {
		l := ports.Listen(t)
		members[id], listeners[id] = l.Addr().String(), l
	}
	var nodes []*kvservice.Node
	var addresses []string
	for id := raft.ServerID(1); id <= 3; id++ {
		n, err := kvservice.Start(kvservice.NodeConfig{
			ID: id, Data: t.TempDir(), HTTPListener: ports.Listen(t), RaftListener: listeners[id], Members: members,
			ElectionTimeout: 500 * time.Millisecond, Open: open,
		})
		require.NoError(t, err)
		t.Cleanup(func() { n.StopNow(); require.NoError(t, n.Stop()) })
		nodes, addresses = append(nodes, n), append(addresses, n.HTTPAddr())
	}
	recipes.Run(t, addresses...)

	kv := kvclient.New(addresses, kvclient.WithDefaultTimeout(time.Minute))
	t.Cleanup(func() { require.NoError(t, kv.Close()) })
	const ttl = 2 * time.Second
	sent := time.Now()
	_, err := kv.Put(t.Context(), "brief", "v", kvclient.TTL(ttl))
	require.NoError(t, err)
	cluster, err := kv.Members(t.Context())
	require.NoError(t, err)
	nodes[cluster.Leader-1].StopNow()
	require.NoError(t, nodes[cluster.Leader-1].Stop())
	require.Eventually(t, func() bool {
		got, err := kv.Get(t.Context(), "brief")
		return err == nil && !got.KeyFound
	}, time.Minute, 20*time.Millisecond)
	require.GreaterOrEqual(t, time.Since(sent), ttl)
	after, err := kv.Members(t.Context())
	require.NoError(t, err)
	require.NotZero(t, after.Leader)
	require.NotEqual(t, cluster.Leader, after.Leader, "the leader has not changed")
}

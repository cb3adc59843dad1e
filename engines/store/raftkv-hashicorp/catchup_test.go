package main

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
)

// startAlone starts a cluster of one server, with this limit for its state.
func startAlone(t *testing.T, memoryBytes uint64) (n *node, client *kvclient.KVClient, address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	m := startMember(t, kvservice.NodeConfig{
		ID: 1, Data: t.TempDir(), RaftListener: listener, MemoryBytes: memoryBytes,
		Members: map[raft.ServerID]string{1: listener.Addr().String()}, ElectionTimeout: 100 * time.Millisecond,
	})
	return m.node, m.client, m.service.HTTPAddr()
}

func TestSystemLogStaysAsLargeAsTheSnapshot(t *testing.T) {
	const keys = 20
	n, client, address := startAlone(t, 0)
	for i := range 3 * keys {
		_, err := client.Put(t.Context(), fmt.Sprint(i%keys), strings.Repeat("x", 10_000))
		require.NoError(t, err)
	}
	_, err := client.TakeSnapshot(t.Context(), address)
	require.NoError(t, err)
	first, err := n.bolt.FirstIndex()
	require.NoError(t, err)
	kept := int(n.raft.LastIndex() - first + 1)
	require.GreaterOrEqual(t, kept, keys)
	require.Less(t, kept, 2*keys)
}

func TestSystemLogKeepsItsMinimumOfEntriesHoweverLarge(t *testing.T) {
	n, client, address := startAlone(t, 0)
	for range 3 * trailingEntries {
		_, err := client.Put(t.Context(), "x", strings.Repeat("x", 100_000))
		require.NoError(t, err)
	}
	last := n.raft.LastIndex()
	_, err := client.TakeSnapshot(t.Context(), address)
	require.NoError(t, err)
	first, err := n.bolt.FirstIndex()
	require.NoError(t, err)
	require.Greater(t, first, last-trailingEntries)
	require.GreaterOrEqual(t, n.raft.LastIndex()-first+1, trailingEntries)
}

func TestSystemRepetitionOnAFullStore(t *testing.T) {
	_, client, _ := startAlone(t, 100_000)
	large := strings.Repeat("x", 200_000)
	for range 2 {
		_, err := client.Append(t.Context(), "a", large, kvclient.WithIdempotencyKey("first"))
		require.NoError(t, err)
	}
	_, err := client.Append(t.Context(), "a", large, kvclient.WithIdempotencyKey("second"))
	var refusal *kvclient.StatusError
	require.ErrorAs(t, err, &refusal)
	require.Equal(t, api.StatusDiskFull, refusal.Status)
	got, err := client.Get(t.Context(), "a")
	require.NoError(t, err)
	require.Len(t, got.Value, len(large))
}

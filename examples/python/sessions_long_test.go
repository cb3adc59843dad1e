//go:build long

package python

import (
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/kvservice/kvtest"
	"raftkv/raft"
)

// startAlone starts a cluster of one server, for settings that kvtest does not offer.
func startAlone(t *testing.T, config kvservice.NodeConfig) []string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	config.ID, config.Data, config.HTTPAddr, config.RaftListener = 1, t.TempDir(), "127.0.0.1:0", listener
	config.Members = map[raft.ServerID]string{1: listener.Addr().String()}
	node, err := kvservice.Start(config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, node.Stop()) })
	return []string{node.HTTPAddr()}
}

func TestLateAttemptsChangeNothing(t *testing.T) {
	require.NoError(t, python(t, "testdata/late.py", kvtest.Start(t).Addrs()).Run())
}

func TestALockIsRenewedRightAfterItsPut(t *testing.T) {
	require.NoError(t, python(t, "testdata/slow.py", startAlone(t, kvservice.NodeConfig{})).Run())
}

func TestWriteTellsTheResultOfARetry(t *testing.T) {
	for _, duplicates := range []api.Duplicates{api.DuplicatesCached, api.DuplicatesReport} {
		t.Run(string(duplicates), func(t *testing.T) {
			servers := startAlone(t, kvservice.NodeConfig{Duplicates: duplicates})
			require.NoError(t, python(t, "testdata/results.py", servers, string(duplicates)).Run())
		})
	}
}

func TestARetriedRenewalTellsWhetherTheLockIsStillHeld(t *testing.T) {
	for _, duplicates := range []api.Duplicates{api.DuplicatesCached, api.DuplicatesReport} {
		t.Run(string(duplicates), func(t *testing.T) {
			servers := startAlone(t, kvservice.NodeConfig{Duplicates: duplicates})
			require.NoError(t, python(t, "testdata/renewals.py", servers).Run())
		})
	}
}

func TestEverySpellingOfAPathGivesTheSameResult(t *testing.T) {
	require.NoError(t, python(t, "testdata/paths.py", startAlone(t, kvservice.NodeConfig{})).Run())
}

func TestThreadsLeaveAHungServer(t *testing.T) {
	require.NoError(t, python(t, "testdata/hung.py", nil).Run())
}

func TestThreadsAndForksShareAStore(t *testing.T) {
	cluster := kvtest.Start(t)
	additions, err := python(t, "testdata/shared.py", cluster.Addrs()).Output()
	require.NoError(t, err)
	count, err := cluster.Client().Get(t.Context(), "count")
	require.NoError(t, err)
	require.Equal(t, strings.TrimSpace(string(additions)), count.Value)
}

func TestALockIsRenewedOnAFullStore(t *testing.T) {
	renew := func(t *testing.T, servers []string, fill func(*kvclient.KVClient)) {
		kv := kvclient.New(servers, kvclient.WithDefaultTimeout(time.Minute))
		defer kv.Close()
		lock, err := kv.Put(t.Context(), "lock", "mine", kvclient.TTL(time.Hour))
		require.NoError(t, err)
		fill(kv)
		_, err = kv.Put(t.Context(), "more", "data")
		refusal := new(kvclient.StatusError)
		require.ErrorAs(t, err, &refusal)
		require.Equal(t, api.StatusDiskFull, refusal.Status)
		require.NoError(t, python(t, "testdata/full.py", servers, strconv.FormatUint(lock.Version, 10)).Run())
	}
	t.Run("disk", func(t *testing.T) {
		cluster := kvtest.Start(t)
		renew(t, cluster.Addrs(), func(*kvclient.KVClient) {
			for id := range raft.ServerID(3) {
				cluster.FillDisk(id + 1)
			}
		})
	})
	t.Run("memory", func(t *testing.T) {
		const limit = 1 << 20
		renew(t, startAlone(t, kvservice.NodeConfig{MemoryBytes: limit}), func(kv *kvclient.KVClient) {
			_, err := kv.Put(t.Context(), "large", strings.Repeat("v", limit))
			require.NoError(t, err)
		})
	})
}

func TestALockStaysWithItsCluster(t *testing.T) {
	servers := append(startAlone(t, kvservice.NodeConfig{}), startAlone(t, kvservice.NodeConfig{})...)
	require.NoError(t, python(t, "testdata/replaced.py", servers).Run())
}

func TestAWatchYieldsBytesThatAreNotText(t *testing.T) {
	require.NoError(t, python(t, "testdata/binary.py", startAlone(t, kvservice.NodeConfig{})).Run())
}

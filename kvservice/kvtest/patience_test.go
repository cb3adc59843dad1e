package kvtest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
)

// listener is a testing.TB that records what is logged with Logf.
type listener struct {
	testing.TB
	log string
}

func (l *listener) Logf(format string, args ...any) { l.log += fmt.Sprintf(format, args...) }

func TestCallWithoutAMajorityEnds(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		test := &listener{TB: t}
		c.t = test
		c.CrashLeader()
		require.Empty(t, test.log)
		c.CrashLeader()
		require.Contains(t, test.log, "no majority: 1 of 3 servers")

		_, err := c.Client().Put(t.Context(), "k", "v")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "has not served the call within the default timeout")
		_, err = c.Client().Get(t.Context(), "k")
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

func TestAllFeaturesAfterAnEarlyCrash(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		dead := c.CrashLeader()
		kv := c.Client()
		lock, err := kv.Lock(t.Context(), "lock", "ann", time.Minute)
		require.NoError(t, err)
		_, err = kv.Txn(t.Context(), []kvclient.Write{
			lock.Check(),
			{Op: kvclient.OpAdd, Key: "n", Amount: 2},
			{Op: kvclient.OpPut, Key: "brief", TTLMillis: 100},
		})
		require.NoError(t, err)
		for items, err := range kv.Watch(t.Context(), kvclient.Watch{Key: "brief"}) {
			require.NoError(t, err)
			if len(items) == 0 {
				break
			}
		}
		c.Snapshot()
		status, err := kv.Status(t.Context(), c.Addrs()[c.Leader()-1])
		require.NoError(t, err)
		require.NotZero(t, status.SnapshotIndex)

		c.Restart(dead)
		c.CrashLeader()
		_, err = kv.Put(t.Context(), "lock", "bob", kvclient.IfVersion(0))
		var held *kvclient.VersionError
		require.ErrorAs(t, err, &held)
		require.Equal(t, lock.Token(), held.Version)
		require.NoError(t, lock.Unlock(t.Context()))
	})
}

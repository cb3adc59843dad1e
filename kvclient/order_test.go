package kvclient

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// refusesBatches is a cluster that refuses each batch, so that its writes go on alone. It holds the
// write "slow" until release is closed.
func refusesBatches(f *fakeCluster, release <-chan struct{}) func(context.Context, string, operation) attempt {
	return func(_ context.Context, _ string, op operation) attempt {
		switch {
		case op.path == api.PathBatch:
			return refuse(api.StatusTooLarge)
		case strings.Contains(string(op.body), "first"):
			sleep(context.Background(), time.Millisecond)
		case strings.Contains(string(op.body), "slow"):
			<-release
		}
		return f.try(op)
	}
}

// While a write of a batch is repeated alone, later writes must not acknowledge it. The cluster would
// refuse it as stale.
func TestWriteThatGoesOnAloneIsNotAcknowledged(t *testing.T) {
	slow, other := Write{Op: OpPut, Key: "slow"}, Write{Op: OpPut, Key: "other"}
	for name, send := range map[string]func(ctx context.Context, c *KVClient) error{
		"Batch": func(ctx context.Context, c *KVClient) error { return c.Batch(ctx, []Write{slow, other})[0].Err },
		"queue": func(ctx context.Context, c *KVClient) (err error) {
			var callers sync.WaitGroup
			callers.Go(func() { _, _ = c.Put(ctx, "first", "") })
			sleep(ctx, time.Microsecond)
			callers.Go(func() { _, err = c.write(ctx, slow) })
			callers.Go(func() { _, _ = c.write(ctx, other) })
			callers.Wait()
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			release, ended := make(chan struct{}), make(chan error)
			c := scripted(t, refusesBatches(newFakeCluster(), release))
			go func() { ended <- send(t.Context(), c) }()
			sleep(t.Context(), 100*time.Millisecond)
			_, err := c.Put(t.Context(), "later", "")
			close(release)
			require.NoError(t, <-ended, name)
			require.NoError(t, err)
		})
	}
}

// A write learns late that the old session has ended. It must not drop the new one.
func TestLateNewsOfAnOldSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, release, ended := newFakeCluster(), make(chan struct{}), make(chan error)
		c := scripted(t, refusesBatches(f, release))
		go func() { ended <- c.Batch(t.Context(), []Write{{Op: OpPut, Key: "slow"}})[0].Err }()
		synctest.Wait()
		require.NoError(t, c.CloseSession(t.Context(), "s-1"))
		_, err := c.Put(t.Context(), "other", "")
		close(release)
		require.NoError(t, <-ended)
		require.NoError(t, err)
		require.Equal(t, 2, f.count(api.PathSession))
	})
}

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

// refusesBatches is a cluster that refuses each batch, so that the client retries its writes one by
// one. It blocks the write "slow" until release is closed.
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

// While a write from a batch is retried on its own, later writes must not acknowledge it. Otherwise the
// cluster would refuse the retry as stale.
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

// A write learns late that the old session has ended. It must not make the client drop the new session.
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

// abandonBehindASlowWrite returns a client whose put of "old" to "k" has ended with an unknown outcome,
// while an older write stays in flight for half a second. The result delayed is the request of that
// put.
func abandonBehindASlowWrite(t *testing.T, f *fakeCluster, put func(context.Context, *KVClient, string) error) (
	c *KVClient, unknown *UnknownError, delayed operation,
) {
	held := make(chan operation, 1)
	c = scripted(t, func(ctx context.Context, _ string, op operation) attempt {
		switch body := string(op.body); {
		case op.path == api.PathBatch && strings.Contains(body, `"splits the batch"`):
			return refuse(api.StatusTooLarge)
		case strings.Contains(body, `"first"`):
			sleep(ctx, time.Millisecond)
		case strings.Contains(body, `"old"`) && len(held) == 0 && unknown == nil:
			held <- op
			<-ctx.Done()
			return lost()
		case strings.Contains(body, `"slow"`):
			sleep(ctx, 500*time.Millisecond)
		}
		return f.try(op)
	})
	slow := make(chan error, 1)
	go func() { slow <- c.Batch(context.Background(), []Write{{Op: OpPut, Key: "slow"}})[0].Err }()
	t.Cleanup(func() { require.NoError(t, <-slow, "the open write was not acknowledged") })
	synctest.Wait()
	err := put(within(t, 100*time.Millisecond), c, "old")
	delayed = <-held
	require.ErrorAs(t, err, &unknown)
	return c, unknown, delayed
}

var waysToPut = map[string]func(ctx context.Context, c *KVClient, value string) error{
	"Put": func(ctx context.Context, c *KVClient, value string) error {
		_, err := c.Put(ctx, "k", value)
		return err
	},
	"Batch": func(ctx context.Context, c *KVClient, value string) error {
		return c.Batch(ctx, []Write{{Op: OpPut, Key: "other"}, {Op: OpPut, Key: "k", Value: value}})[1].Err
	},
	"Batch that is split": func(ctx context.Context, c *KVClient, value string) error {
		return c.Batch(ctx, []Write{{Op: OpPut, Key: "splits the batch"}, {Op: OpPut, Key: "k", Value: value}})[1].Err
	},
	"Put whose batch is split": func(ctx context.Context, c *KVClient, value string) error {
		var others sync.WaitGroup
		defer others.Wait()
		for _, key := range []string{"first", "splits the batch"} {
			others.Go(func() { _, _ = c.Put(ctx, key, "") })
			synctest.Wait()
		}
		_, err := c.Put(ctx, "k", value)
		return err
	},
}

func TestAbandonedWriteCannotOvertakeOnASharedClient(t *testing.T) {
	for first, abandoned := range waysToPut {
		for _, second := range []string{"Put", "Batch"} {
			later := waysToPut[second]
			synctest.Test(t, func(t *testing.T) {
				f, began := newFakeCluster(), time.Now()
				c, _, delayed := abandonBehindASlowWrite(t, f, abandoned)

				err := later(within(t, 100*time.Millisecond), c, "impatient")
				require.ErrorContains(t, err, "not sent: waiting for earlier writes", "%s, then %s", first, second)
				requireNotUnknown(t, err)

				require.NoError(t, later(t.Context(), c, "new"))
				require.Equal(t, 500*time.Millisecond, time.Since(began), "it waits exactly as long as the older write is open")
				f.try(delayed)
				require.Equal(t, "new", f.value("k"), "%s, then %s", first, second)
			})
		}
	}
}

func TestResumeDoesNotWaitForOlderWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster()
		c, unknown, _ := abandonBehindASlowWrite(t, f, waysToPut["Put"])
		_, err := c.Resume(within(t, time.Millisecond), unknown.Identity(), unknown.Write)
		require.NoError(t, err)
		require.Equal(t, "old", f.value("k"))

		sleep(t.Context(), time.Second) // the older write ends, so the next one acknowledges both
		require.NoError(t, waysToPut["Put"](t.Context(), c, "new"))
		_, err = c.Resume(t.Context(), unknown.Identity(), unknown.Write)
		require.ErrorAs(t, err, new(*UnknownError), "after a later write the store has forgotten the result")
		require.ErrorContains(t, err, "StaleRequest")
		require.Equal(t, "new", f.value("k"))
	})
}

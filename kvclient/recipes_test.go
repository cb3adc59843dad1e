package kvclient_test

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// awkwardTexts have separators, quotes and letters outside ASCII, or contain each other.
var awkwardTexts = []string{"dark blue", "dark", "two\nlines", `"dark"`, " ", "a/b", "grün", strings.Repeat("long ", 60)}

// A program can call each recipe again after a crash, with any text.
func TestRecipesCalledAgainWriteOnce(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		ctx, kv := t.Context(), c.Client()
		must(kv.Put(ctx, "from", "100"))
		for range 2 {
			for i, text := range awkwardTexts {
				require.NoError(t, addTag(ctx, kv, text))
				require.NoError(t, signReport(ctx, kv, text))
				require.EqualValues(t, i+1, must(countVisit(ctx, kv, text)))
				require.True(t, must(transfer(ctx, kv, text, "from", "to", 1)), "an order can have the name of a visit")
			}
		}
		for _, key := range []string{"tags", "report"} {
			var texts []string
			for line := range strings.Lines(must(kv.Get(ctx, key)).Value) {
				texts = append(texts, must(strconv.Unquote(strings.TrimSpace(line))))
			}
			require.Equal(t, awkwardTexts, texts, key)
		}
		require.Equal(t, strconv.Itoa(len(awkwardTexts)), must(kv.Get(ctx, "to")).Value)
	})
}

// If a name is missing, all such calls would count as one.
func TestRecipesRefuseAnEmptyName(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		_, err := countVisit(t.Context(), c.Client(), "")
		require.ErrorContains(t, err, "needs a name")
		_, err = transfer(t.Context(), c.Client(), "", "from", "to", 1)
		require.ErrorContains(t, err, "needs a name")
		require.ErrorContains(t, enqueue(t.Context(), c.Client(), "", "wash"), "needs a name")
	})
}

func TestProducerFindsItsResult(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // of virtual time
		defer cancel()
		kv, consumer, ended := c.Client(), c.Client(), make(chan error, 1)
		go func() { ended <- consume(ctx, consumer, strings.ToUpper) }()
		for _, name := range awkwardTexts {
			require.NoError(t, enqueue(ctx, kv, name, name))
			require.NoError(t, enqueue(ctx, kv, name, name))
			require.Equal(t, strings.ToUpper(name), must(awaitResult(ctx, kv, name)))
		}
		_, err := awaitResult(ctx, kv, "never queued")
		require.ErrorContains(t, err, "no job")
		cancel()
		require.Error(t, <-ended)
	})
}

func TestCancelledLeaderStopsWorkingAndReleasesTheLock(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		ctx, shutDown := context.WithCancel(t.Context())
		defer shutDown()
		err := lead(ctx, c.Client(), "ann", func(work context.Context, _ *kvclient.Lock) error {
			shutDown()
			synctest.Wait()
			return work.Err()
		})
		require.ErrorIs(t, err, context.Canceled)
		require.False(t, must(c.Client().Get(t.Context(), "leader")).KeyFound)
	})
}

// The network holds back the first attempt of each write, and all attempts of the first leader's last one.
// It delivers them while the second leader is at work.
func TestLateAttemptsOfLeadersChangeNothing(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		ann, bob := c.Client(), c.Client()
		for _, kv := range []*kvclient.KVClient{ann, bob} {
			must(kv.Put(t.Context(), "plan", "")) // opens the session and finds the leader
		}
		holdNextAttempt := func(kv *kvclient.KVClient) {
			c.DelayClient(kv, time.Hour)
			time.AfterFunc(time.Millisecond, func() { c.DelayClient(kv, 0) })
		}

		holdNextAttempt(ann)
		err := lead(t.Context(), ann, "ann", func(ctx context.Context, lock *kvclient.Lock) error {
			holdNextAttempt(ann)
			require.NoError(t, publishPlan(ctx, ann, lock, "Ann's draft"))
			c.DelayClient(ann, time.Hour)
			return publishPlan(ctx, ann, lock, "Ann's plan")
		})
		require.ErrorAs(t, err, new(*kvclient.UnknownError))

		holdNextAttempt(bob)
		require.NoError(t, lead(t.Context(), bob, "bob", func(ctx context.Context, lock *kvclient.Lock) error {
			for _, plan := range []string{"Bob's draft", "Bob's plan"} {
				holdNextAttempt(bob)
				require.NoError(t, publishPlan(ctx, bob, lock, plan))
			}
			c.StopChaos() // delivers the delayed writes, and waits for them
			require.Equal(t, "Bob's plan", must(bob.Get(ctx, "plan")).Value)
			require.Equal(t, lock.Token(), must(bob.Get(ctx, "leader")).Version)
			return nil
		}))
	})
}

func TestCancelledSignerReleasesTheLock(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		kv := c.Client()
		must(kv.Put(t.Context(), "report", "")) // opens the session and finds the leader
		const delay = 200 * time.Millisecond
		c.DelayClient(kv, delay)
		ctx, cancel := context.WithTimeout(t.Context(), 2*delay) // enough to acquire the lock, but not to finish
		defer cancel()
		require.NoError(t, signReport(ctx, kv, "ann"))
		require.Error(t, ctx.Err())
		require.False(t, must(kv.Get(t.Context(), "lock/report")).KeyFound)
	})
}

func TestResumeOfAnInvalidWriteIsNotDamaged(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		kv := c.Client()
		id := kvclient.Identity{ClientID: must(kv.Register(t.Context())), RequestID: 1}
		for key, want := range map[string]api.Status{strings.Repeat("k", 2000): api.StatusTooLarge, "\xff": api.StatusBadRequest} {
			_, err := kv.Resume(t.Context(), id, kvclient.Write{Op: kvclient.OpPut, Key: key})
			var status *kvclient.StatusError
			require.ErrorAs(t, err, &status)
			require.Equal(t, want, status.Status)
			require.False(t, status.Damaged)
		}
	})
}

package kvclient

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/kvclient/retry"
)

// timedClient is a client whose cluster answers after a fixed virtual time.
type timedClient struct {
	*KVClient
	requests atomic.Int64

	mu   sync.Mutex
	took []time.Duration // the duration of each put
}

func newTimedClient(t *testing.T, roundTrip time.Duration) *timedClient {
	f, c := newFakeCluster(), &timedClient{}
	c.KVClient = scripted(t, func(_ context.Context, _ string, op operation) attempt {
		c.requests.Add(1)
		<-time.After(roundTrip)
		return f.try(op)
	})
	_, err := c.currentSession(t.Context())
	require.NoError(t, err)
	return c
}

func (c *timedClient) put(t *testing.T) {
	began := time.Now()
	_, err := c.Put(t.Context(), "k", "v")
	assert.NoError(t, err)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.took = append(c.took, time.Since(began))
}

// putEvery begins n puts, one per interval, and waits until all have finished.
func (c *timedClient) putEvery(t *testing.T, interval time.Duration, n int) {
	var running sync.WaitGroup
	for range n {
		running.Go(func() { c.put(t) })
		<-time.After(interval)
	}
	running.Wait()
}

func (c *timedClient) mean() time.Duration {
	var sum time.Duration
	for _, d := range c.took {
		sum += d
	}
	return sum / time.Duration(len(c.took))
}

const farRoundTrip = 20 * time.Millisecond

// The callers are independent of each other, like the handlers of a web server.
func TestWriteWaitsNoRoundTripForAnother(t *testing.T) {
	for _, interval := range []time.Duration{7 * time.Millisecond, 1100 * time.Microsecond, 170 * time.Microsecond} {
		synctest.Test(t, func(t *testing.T) {
			c := newTimedClient(t, farRoundTrip)
			c.putEvery(t, interval, 500)
			t.Logf("a put every %v: mean %v, longest %v, %d requests", interval, c.mean(), slices.Max(c.took), c.requests.Load())
			assert.LessOrEqual(t, slices.Max(c.took), farRoundTrip+retry.DefaultTiming.Hold)
			assert.LessOrEqual(t, c.mean(), farRoundTrip*115/100)
		})
	}
}

// The callers of one batch get their answers together, and all write again at once. These writes must
// be sent together, and not wait a round trip behind the first of them. The test runs on one core, like
// TestReturningCallersAreSentTogether. Even there the scheduler splits the callers now and then, and they
// stay split for the rest of a run, so the test judges the mean of several runs.
func TestReturningCallersStayTogetherAfterASlowBatch(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const callers, rounds, runs = 64, 20, 5
	var took time.Duration
	var requests int64
	for range runs {
		synctest.Test(t, func(t *testing.T) {
			c := newTimedClient(t, farRoundTrip)
			var running sync.WaitGroup
			for range callers {
				running.Go(func() {
					for range rounds {
						c.put(t)
					}
				})
			}
			running.Wait()
			took += c.mean()
			requests += c.requests.Load()
		})
	}
	t.Logf("mean %v, %d requests", took/runs, requests/runs)
	assert.LessOrEqual(t, took/runs, farRoundTrip*105/100)
	assert.LessOrEqual(t, requests, int64(4*rounds*runs))
}

// If the network latency is low, the client has at most two requests in flight, so its batches are
// large.
func TestNearServersGetLargeBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip, interval, puts = 3 * time.Millisecond, 70 * time.Microsecond, 600
		c := newTimedClient(t, roundTrip)
		c.putEvery(t, interval, puts)
		assert.LessOrEqual(t, c.requests.Load(), int64(2*(puts*interval/roundTrip+2)))
	})
}

package kvclient_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// BenchmarkLockHandOver measures the time from a call of Unlock until another client has the lock.
func BenchmarkLockHandOver(b *testing.B) {
	const held = 100 * time.Millisecond // after such a wait, an ordinary watch makes its longest pause
	cluster := kvtest.Start(b)
	holder, waiter := cluster.Client(), cluster.Client()
	take := func(kv *kvclient.KVClient) *kvclient.Lock {
		lock, err := kv.Lock(b.Context(), "lock", "", time.Minute)
		assert.NoError(b, err)
		return lock
	}
	lock, taken := take(holder), make(chan *kvclient.Lock, 1)
	var total time.Duration
	for b.Loop() {
		require.NotNil(b, lock)
		go func() { taken <- take(waiter) }()
		time.Sleep(held)
		began := time.Now()
		require.NoError(b, lock.Unlock(b.Context()))
		lock = <-taken
		total += time.Since(began)
		holder, waiter = waiter, holder
	}
	b.ReportMetric(float64(total)/float64(b.N), "ns/op")
}

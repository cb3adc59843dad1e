package turns_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/sync"
	"raftkv/internal/labs/turns"
)

func hasReturned(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

func TestMeanwhileWaitsOutAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.True(t, hasReturned(turns.Meanwhile(func() { time.Sleep(1900 * time.Millisecond) })))
	})
}

func TestAnyOtherWaitCountsAsALockAfterTwoSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lock, began := make(chan struct{}), time.Now()
		done := turns.Meanwhile(func() { <-lock })
		waited := time.Since(began)
		close(lock)
		<-done
		require.Equal(t, 2*time.Second, waited)
	})
}

func TestPollingALockCountsAsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		mu.Lock()
		began := time.Now()
		done := turns.Meanwhile(func() {
			for !mu.TryLock() {
				time.Sleep(time.Millisecond)
			}
		})
		waited := time.Since(began)
		mu.Unlock()
		<-done
		require.Less(t, waited, 10*time.Millisecond)
	})
}

func TestWaitingGoroutinesRunFirstAndInOrder(t *testing.T) {
	for name, lock := range map[string]sync.Locker{"Mutex": new(sync.Mutex), "RWMutex": new(sync.RWMutex)} {
		var order []int
		lock.Lock()
		for i := range 3 {
			turns.Meanwhile(func() {
				lock.Lock()
				defer lock.Unlock()
				time.Sleep(time.Millisecond)
				order = append(order, i)
			})
		}
		require.Empty(t, order, name)
		lock.Unlock()
		require.Equal(t, []int{0, 1, 2}, order, name)
	}
}

func TestReadersShareALockUntilAWriterWaits(t *testing.T) {
	var mu sync.RWMutex
	pass := func(lock sync.Locker) <-chan struct{} {
		return turns.Meanwhile(func() {
			lock.Lock()
			defer lock.Unlock()
		})
	}
	mu.RLock()
	require.True(t, hasReturned(pass(mu.RLocker())))
	writer, lateReader := pass(&mu), pass(mu.RLocker())
	require.False(t, hasReturned(writer))
	require.False(t, hasReturned(lateReader))
	require.False(t, mu.TryRLock())
	mu.RUnlock()
	require.True(t, hasReturned(writer))
	require.True(t, hasReturned(lateReader))
}

package kvwire

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// These tests run in virtual time, so the machine's load does not matter. Virtual time stands still while a goroutine
// waits for a sync.Mutex, so a channel stands in for the lock.

func TestMeanwhileTellsASleepFromALock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reachedLock atomic.Bool
		lock := make(chan struct{})
		done := Meanwhile(func() {
			for range 3 {
				time.Sleep(5 * time.Millisecond)
			}
			reachedLock.Store(true)
			<-lock
		})
		wasAsleep := !reachedLock.Load()
		close(lock)
		<-done
		require.False(t, wasAsleep, "Meanwhile returned while its function was asleep")
	})
}

func TestMeanwhileReturnsBeforeALockTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var timedOut bool
		lock := make(chan struct{})
		done := Meanwhile(func() {
			select {
			case <-lock:
			case <-time.After(50 * time.Millisecond):
				timedOut = true
			}
		})
		close(lock)
		<-done
		require.False(t, timedOut, "Meanwhile waited until its function gave up on the lock")
	})
}

func TestMeanwhileRunsTheGoroutinesThatItsFunctionStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hasRun atomic.Bool
		Meanwhile(func() { go hasRun.Store(true) })
		require.True(t, hasRun.Load())
	})
}

package kvclient

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The delete of the first Unlock is applied, but its answer is lost. The second Unlock finds the key
// absent, and must report success.
func TestUnlockAgainAfterALostAnswer(t *testing.T) {
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		l := mustLock(t, c)
		s.change(func() {
			s.then = func(ctx context.Context, _, path string, a attempt) attempt {
				if path != api.PathDelete {
					return a
				}
				<-ctx.Done()
				return lost()
			}
		})
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		require.ErrorAs(t, l.Unlock(ctx), new(*UnknownError))

		s.change(func() { s.then = nil })
		require.NoError(t, l.Unlock(t.Context()))
	})
}

func TestTryLock(t *testing.T) {
	withLockCluster(t, func(t *testing.T, _ *lockCluster, c *KVClient) {
		l, err := c.TryLock(t.Context(), "l", "ann", lockTTL)
		require.NoError(t, err)
		_, err = c.TryLock(t.Context(), "l", "bob", lockTTL)
		require.ErrorIs(t, err, ErrLockHeld)
		require.NoError(t, l.Unlock(t.Context()))
	})
}

func TestFullStoreIsNotAnotherHolder(t *testing.T) {
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		s.change(func() {
			s.then = func(context.Context, string, string, attempt) attempt { return refuse(api.StatusDiskFull) }
		})
		_, err := c.TryLock(t.Context(), "lock", "ann", lockTTL)
		require.ErrorContains(t, err, "DiskFull")
		require.NotErrorIs(t, err, ErrLockHeld)
	})
}

// The first Unlock has certainly deleted nothing. So if the second finds another holder, the lock was lost.
func TestUnlockAgainAfterARefusal(t *testing.T) {
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		l := mustLock(t, c)
		s.steal("bob")
		s.change(func() {
			s.then = func(context.Context, string, string, attempt) attempt { return refuse(api.StatusNotLeader) }
		})
		require.ErrorAs(t, l.Unlock(within(t, 500*time.Millisecond)), new(*GaveUpError))
		s.change(func() { s.then = nil })
		require.ErrorIs(t, l.Unlock(t.Context()), ErrLockLost)
	})
}

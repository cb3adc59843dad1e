package kvclient

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

const lockTTL = 9 * time.Second

// lockCluster is a fake cluster with one key, which expires. It does not deduplicate retries.
type lockCluster struct {
	sessions *fakeCluster

	mu       sync.Mutex
	writes   uint64
	item     api.Item // Version is 0 while the key is absent
	deadline time.Time
	renewals []time.Time

	// If this hook is set, it runs after a request was applied, and can delay or replace the answer.
	then func(ctx context.Context, endpoint, path string, a attempt) attempt
}

func withLockCluster(t *testing.T, test func(t *testing.T, s *lockCluster, c *KVClient)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &lockCluster{sessions: newFakeCluster()}
		test(t, s, scripted(t, s.try))
	})
}

func (s *lockCluster) try(ctx context.Context, endpoint string, op operation) attempt {
	if strings.HasPrefix(op.path, api.PathSession) {
		return s.sessions.try(op)
	}
	request := api.NewRequest(op.path)
	if err := api.Decode(op.body, request); err != nil {
		return refuse(api.StatusBadRequest)
	}
	if w, ok := request.(*api.WatchRequest); ok && w.Tag != "" && !sleep(ctx, 100*time.Millisecond) {
		return lost()
	}
	s.mu.Lock()
	a, then := s.apply(request), s.then
	s.mu.Unlock()
	if then != nil {
		return then(ctx, endpoint, op.path, a)
	}
	return a
}

func (s *lockCluster) apply(request api.Request) attempt {
	if time.Now().After(s.deadline) {
		s.item = api.Item{}
	}
	write, ok := request.(api.KeyRequest)
	switch {
	case !ok && s.item.Version == 0:
		return watched("absent")
	case !ok:
		return watched(strconv.FormatUint(s.item.Version, 10), s.item)
	}
	o := write.Operation()
	switch {
	case o.Path == api.PathGet:
		return judged(&api.GetResponse{
			RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, KeyFound: s.item.Version != 0, Value: s.item.Value, Version: s.item.Version,
		})
	case *o.IfVersion != s.item.Version:
		return refuse(api.StatusConditionFailed)
	case o.Path == api.PathPut:
		s.writes++
		s.item = api.Item{Key: o.Key, Value: o.Value, Version: s.writes}
	case o.Path == api.PathDelete:
		s.item = api.Item{}
	default:
		s.renewals = append(s.renewals, time.Now())
	}
	s.deadline = time.Now().Add(time.Duration(o.TTLMillis) * time.Millisecond)
	return putDone("", s.item.Version)
}

func (s *lockCluster) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// steal gives the key to another holder.
func (s *lockCluster) steal(value string) {
	s.change(func() {
		s.writes++
		s.item, s.deadline = api.Item{Key: "lock", Value: value, Version: s.writes}, time.Now().Add(lockTTL)
	})
}

func mustLock(t *testing.T, c *KVClient) *Lock {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel() // this does not end the lock, because ctx limits only the waiting
	l, err := c.Lock(ctx, "lock", "ann", lockTTL)
	require.NoError(t, err)
	require.NoError(t, l.Context().Err())
	return l
}

func TestLockIsRenewedUntilUnlock(t *testing.T) {
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		_, err := c.Lock(t.Context(), "lock", "ann", MinLockTTL-1)
		require.ErrorContains(t, err, "at least 3s")
		began := time.Now()
		l := mustLock(t, c)
		require.Equal(t, Write{Op: OpCheck, Key: "lock", IfVersion: new(uint64(1))}, l.Check())
		var next *Lock
		var waiter sync.WaitGroup
		waiter.Go(func() { next, err = c.Lock(t.Context(), "lock", "bob", lockTTL) })
		sleep(t.Context(), 10*time.Second)
		require.NoError(t, l.Context().Err())
		s.change(func() {
			require.Equal(t, []time.Time{began.Add(3 * time.Second), began.Add(6 * time.Second), began.Add(9 * time.Second)}, s.renewals)
		})
		require.NoError(t, l.Unlock(t.Context()))
		require.Error(t, l.Context().Err())
		waiter.Wait()
		require.NoError(t, err)
		require.Less(t, time.Since(began), 11*time.Second)
		require.Greater(t, next.Token(), l.Token())
		require.NoError(t, l.Unlock(t.Context()), "a second Unlock does nothing")

		require.NoError(t, c.Close())
		require.ErrorIs(t, context.Cause(next.Context()), ErrClosed)
	})
}

// The first renewal begins at 3 s and is applied at once. Its answer is lost, and the second attempt
// succeeds at 4 s. After that, the cluster does not answer. The lock must count as lost at 9 s: two
// thirds of the TTL after the first attempt.
func TestLockCountsFromTheFirstAttempt(t *testing.T) {
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		began := time.Now()
		l := mustLock(t, c)
		attempts := 0
		s.change(func() {
			s.then = func(ctx context.Context, _, _ string, a attempt) attempt {
				if attempts++; attempts == 2 {
					return a
				}
				<-ctx.Done()
				return lost()
			}
		})
		<-l.Context().Done()
		require.Equal(t, 9*time.Second, time.Since(began))
		require.ErrorIs(t, context.Cause(l.Context()), ErrLockLost)
	})
}

func TestShortLockSurvivesAServerThatHangs(t *testing.T) {
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		l, err := c.Lock(t.Context(), "lock", "ann", MinLockTTL)
		require.NoError(t, err)
		s.change(func() {
			s.then = func(ctx context.Context, endpoint, _ string, a attempt) attempt {
				if endpoint == "http://a" {
					<-ctx.Done()
				}
				if !sleep(ctx, 100*time.Millisecond) {
					return lost()
				}
				return a
			}
		})
		require.True(t, sleep(l.Context(), time.Minute), context.Cause(l.Context()))
	})
}

func TestLockThatWasTakenAway(t *testing.T) {
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		began := time.Now()
		l := mustLock(t, c)
		s.steal("bob")
		<-l.Context().Done()
		require.Equal(t, lockTTL/3, time.Since(began))
		require.ErrorIs(t, context.Cause(l.Context()), ErrLockLost)
		require.ErrorIs(t, l.Unlock(t.Context()), ErrLockLost)
		require.Equal(t, "bob", s.item.Value)
	})
}

// slowPut delays the answer to the first put, and can replace it.
func slowPut(d time.Duration, replace func(attempt) attempt) func(context.Context, string, string, attempt) attempt {
	first := true
	return func(_ context.Context, _, path string, a attempt) attempt {
		if path != api.PathPut || !first {
			return a
		}
		first = false
		sleep(context.Background(), d)
		return replace(a)
	}
}

func TestLockWhoseAnswerComesLate(t *testing.T) {
	for delay, token := range map[time.Duration]uint64{lockTTL - time.Second: 1, lockTTL + time.Second: 2} {
		withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
			s.then = slowPut(delay, func(a attempt) attempt { return a })
			l := mustLock(t, c)
			require.Equal(t, token, l.Token())
			require.True(t, sleep(l.Context(), time.Minute), context.Cause(l.Context()))
		})
	}
}

// The cluster caches no results, so the answer to a retried put has no token, and the client must read
// the token from the key. The client must not take the token of another holder with the same value.
func TestLockWhoseTokenIsLost(t *testing.T) {
	duplicate := judged(&api.PutResponse{RespStatus: api.StatusDuplicateRequest, Outcome: api.OutcomeApplied})
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		s.then = slowPut(0, func(attempt) attempt { return duplicate })
		require.EqualValues(t, 1, mustLock(t, c).Token())
	})
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		s.then = slowPut(lockTTL+time.Second, func(attempt) attempt { s.steal("ann"); return duplicate })
		require.EqualValues(t, 3, mustLock(t, c).Token())
	})
}

// Writes that hang use up the client's request numbers and fill its queue. A renewal must not wait for
// either.
func TestRenewalsPassTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &lockCluster{sessions: newFakeCluster()}
		c := scripted(t, func(ctx context.Context, endpoint string, op operation) attempt {
			if strings.Contains(string(op.body), "stuck") {
				<-ctx.Done()
				return lost()
			}
			return s.try(ctx, endpoint, op)
		})
		l := mustLock(t, c)
		var writers sync.WaitGroup
		for range 300 {
			writers.Go(func() { _, _ = c.Put(t.Context(), "stuck", "") })
		}
		require.True(t, sleep(l.Context(), time.Minute), context.Cause(l.Context()))
		require.NoError(t, c.Close())
		writers.Wait()
	})
}

// The put has set the key. Its answer is so slow that Lock must first renew the key, and that renewal
// gets no answer.
func TestLockThatFailsAfterItsPutIsUnknown(t *testing.T) {
	withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
		slow := slowPut(lockTTL/2, func(a attempt) attempt { return a })
		s.then = func(ctx context.Context, endpoint, path string, a attempt) attempt {
			if path == api.PathRenew {
				return lost()
			}
			return slow(ctx, endpoint, path, a)
		}
		ctx, cancel := context.WithTimeout(t.Context(), lockTTL-time.Second)
		defer cancel()
		_, err := c.Lock(ctx, "lock", "ann", lockTTL)
		require.ErrorAs(t, err, new(*UnknownError))
	})
}

func TestLockErrorsSayWhatHappened(t *testing.T) {
	for version, want := range map[uint64]string{0: "the lock's key was deleted or has expired", 7: "the lock's key was overwritten"} {
		withLockCluster(t, func(t *testing.T, s *lockCluster, c *KVClient) {
			l := mustLock(t, c)
			s.change(func() {
				s.then = func(context.Context, string, string, attempt) attempt {
					return judged(&api.ErrorResponse{
						RespStatus: api.StatusConditionFailed, Outcome: api.OutcomeNotApplied,
						Error: "the key has version " + strconv.FormatUint(version, 10) + ", not 1 (0: absent); nothing was done",
					})
				}
			})
			<-l.Context().Done()
			require.ErrorIs(t, context.Cause(l.Context()), ErrLockLost)
			require.ErrorContains(t, context.Cause(l.Context()), want)
			require.NotContains(t, context.Cause(l.Context()).Error(), "version")
			require.ErrorContains(t, l.Unlock(t.Context()), want)
		})
	}
}

func TestEndedContextIsNotBlamedOnEarlierWrites(t *testing.T) {
	withLockCluster(t, func(t *testing.T, _ *lockCluster, c *KVClient) {
		l := mustLock(t, c)
		err := l.Unlock(l.Context())
		require.ErrorIs(t, err, context.Canceled)
		require.ErrorContains(t, err, "its context has already ended")
		_, err = c.Put(l.Context(), "lock", "bob", IfVersion(0))
		require.EqualError(t, err, "kvclient: put not sent: context canceled")
		require.NoError(t, l.Unlock(t.Context()), "the first Unlock has left the key")
	})
}

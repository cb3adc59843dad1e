package sessions

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"raftkv/engines/etcd/etcdtest"
)

// The tests in this file check the package against behaviour that etcd and its client are allowed to
// show.

func revoke(t *testing.T, s *KV) {
	t.Helper()
	_, err := s.client.Revoke(t.Context(), s.lease)
	require.NoError(t, err)
}

func TestSystemEndOfASession(t *testing.T) {
	c := newCluster(t, 1)
	for name, test := range map[string]func(t *testing.T, s *KV){
		"a new session replaces it": func(t *testing.T, s *KV) {
			s.client.KV = s
			revoke(t, s)
			next, err := Open(t.Context(), s.client, time.Minute)
			require.NoError(t, err)
			_, err = next.Put(t.Context(), "x", "1")
			require.NoError(t, err)
			require.NoError(t, next.Close(t.Context()))
		},
		"after a compaction": func(t *testing.T, s *KV) {
			c.Compact()
			revoke(t, s)
			_, err := s.Put(t.Context(), "x", "1")
			require.ErrorIs(t, err, ErrExpired)
		},
		"before a compaction": func(t *testing.T, s *KV) {
			revoke(t, s)
			c.Compact()
			_, err := s.Put(t.Context(), "x", "1")
			require.Error(t, err)
			_, err = s.Put(t.Context(), "x", "1")
			require.ErrorIs(t, err, ErrExpired)
		},
		"after a write and a compaction": func(t *testing.T, s *KV) {
			f := &faulty{KV: s.KV}
			f.after = func(clientv3.Op) error {
				f.after = nil
				c.Compact()
				revoke(t, s)
				return errLost
			}
			s.KV = f
			_, err := s.Put(t.Context(), "x", "1")
			require.ErrorAs(t, err, new(*DoneError))
		},
		"a delete cannot end it": func(t *testing.T, s *KV) {
			_, err := s.Delete(t.Context(), Prefix, clientv3.WithPrefix())
			require.ErrorIs(t, err, ErrDeletesSession)
			_, err = s.Txn(t.Context()).Then(clientv3.OpDelete("a", clientv3.WithRange(Prefix+"z"))).Commit()
			require.ErrorIs(t, err, ErrDeletesSession)
			_, err = s.Delete(t.Context(), Prefix+"key/", clientv3.WithPrefix())
			require.NoError(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) { test(t, session(t, c.Dial(), time.Minute)) })
	}
}

// laggard acts like an etcd member that is behind: it fails the first read of a given revision with
// err.
type laggard struct {
	clientv3.KV
	err error
}

func (l *laggard) Txn(ctx context.Context) clientv3.Txn { return &txn{kv: l, ctx: ctx} }

func (l *laggard) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	if _, then, _ := op.Txn(); l.err != nil && then[0].Rev() > 0 {
		defer func() { l.err = nil }()
		return clientv3.OpResponse{}, l.err
	}
	return l.KV.Do(ctx, op)
}

func addDot(key string) func(concurrency.STM) (string, error) {
	return func(stm concurrency.STM) (string, error) {
		stm.Put(key, stm.Get(key)+".")
		return "done", nil
	}
}

func TestSystemOnceGoesOn(t *testing.T) {
	c := newCluster(t, 1)
	for _, lag := range []error{rpctypes.ErrFutureRev, rpctypes.ErrCompacted} {
		client := c.Dial()
		client.KV = &laggard{client.KV, lag}
		_, err := Once(t.Context(), client, lag.Error(), 0, addDot("x"))
		require.NoError(t, err)
	}

	defer func(usual time.Duration) { attemptTime = usual }(attemptTime)
	attemptTime = 20 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	_, err := Once(ctx, c.Dial(), "slow", 0, func(stm concurrency.STM) (string, error) {
		time.Sleep(2 * attemptTime) // work that takes longer than the first attempt
		return addDot("x")(stm)
	})
	require.NoError(t, err)
	text, _ := value(t, c.Dial(), "x")
	require.Equal(t, "...", text)
}

func TestSystemNoSpaceAndNoTimeToLook(t *testing.T) {
	noTimeouts(t)
	client := newCluster(t, 1).Dial()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	client.KV = &faulty{KV: client.KV, after: func(clientv3.Op) error { cancel(); return rpctypes.ErrNoSpace }}
	_, err := Once(ctx, client, "order", 0, addDot("x"))
	require.ErrorIs(t, err, ErrUnknown)
}

func TestSystemLeasesStaySmall(t *testing.T) {
	client := newCluster(t, 1).Dial()
	leases, uses := NewLeases(client, time.Hour), map[clientv3.LeaseID]int{}
	next := func() {
		lease, err := leases.Next(t.Context())
		require.NoError(t, err)
		uses[lease]++
	}
	for range keysPerLease + 1 {
		next()
	}
	leases.until = time.Now().Add(-time.Second)
	next()
	require.Len(t, uses, 3)
	for lease, n := range uses {
		require.LessOrEqual(t, n, keysPerLease)
		r, err := client.TimeToLive(t.Context(), lease)
		require.NoError(t, err)
		require.Greater(t, r.GrantedTTL, int64((time.Hour + leaseUse).Seconds()))
	}
}

// The timeout of an attempt is an hour here, so a request must not wait at the member that is cut off.
func TestSystemOneMemberCutOff(t *testing.T) {
	noTimeouts(t)
	c := etcdtest.New(t, 3)
	client := c.Dial()
	c.Cut(c.Leader())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s := session(t, client, time.Minute)
	for n := range 9 {
		_, err := s.Put(ctx, "x", "1")
		require.NoError(t, err)
		_, err = Once(ctx, client, fmt.Sprint(n), 0, addDot("y"))
		require.NoError(t, err)
	}
}

// addDots returns a transaction that appends a dot to each of the given number of keys.
func addDots(keys int) func(concurrency.STM) (string, error) {
	return func(stm concurrency.STM) (string, error) {
		for n := range keys {
			stm.Put(fmt.Sprint("k", n), stm.Get(fmt.Sprint("k", n))+".")
		}
		return "done", nil
	}
}

func TestSystemOnceWithManyKeys(t *testing.T) {
	noTimeouts(t)
	client := newCluster(t, 1).Dial()
	for _, c := range []struct {
		kv   clientv3.KV
		most int
	}{{client.KV, 127}, {session(t, client, time.Minute), 124}} {
		client.KV = c.kv
		_, err := Once(t.Context(), client, fmt.Sprint("fits", c.most), 0, addDots(c.most))
		require.NoError(t, err)
		_, err = Once(t.Context(), client, "too many", 0, addDots(c.most+1))
		require.ErrorIs(t, err, rpctypes.ErrTooManyOps)
		require.NotErrorIs(t, err, ErrUnknown)
	}
	text, _ := value(t, client, "k0")
	require.Equal(t, "..", text)
}

// Another client writes between the read and the commit, so Once must run the transaction's function
// again.
func TestSystemOnceSeesAConflict(t *testing.T) {
	noTimeouts(t)
	c := newCluster(t, 1)
	client, other := c.Dial(), c.Dial()
	f := &faulty{KV: client.KV}
	f.before = func(clientv3.Op) error {
		f.before = nil
		_, err := other.Put(t.Context(), "x", "other")
		return err
	}
	client.KV = f
	_, err := Once(t.Context(), client, "order", 0, addDot("x"))
	require.NoError(t, err)
	text, _ := value(t, other, "x")
	require.Equal(t, "other.", text)
}

// These calls retry until their context ends. Closing the etcd client must end them earlier.
func TestSystemClosedClient(t *testing.T) {
	c := newCluster(t, 1)
	for name, call := range map[string]func(ctx context.Context, client *clientv3.Client) error{
		"Once": func(ctx context.Context, client *clientv3.Client) error {
			_ = client.Close()
			_, err := Once(ctx, client, "order", 0, addDot("x"))
			return err
		},
		"Open": func(ctx context.Context, client *clientv3.Client) error {
			client.KV = &faulty{KV: client.KV, before: func(clientv3.Op) error { _ = client.Close(); return nil }}
			_, err := Open(ctx, client, time.Minute)
			return err
		},
		"Next": func(ctx context.Context, client *clientv3.Client) error {
			_ = client.Close()
			_, err := NewLeases(client, time.Hour).Next(ctx)
			return err
		},
		"Put": func(ctx context.Context, client *clientv3.Client) error {
			s := session(t, client, time.Minute)
			s.KV = &faulty{KV: s.KV, after: func(clientv3.Op) error { _ = client.Close(); return errLost }}
			_, err := s.Put(ctx, "x", "1")
			require.ErrorIs(t, err, ErrUnknown)
			return err
		},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		assert.Error(t, call(ctx, c.Dial()), name)
		assert.NoError(t, ctx.Err(), name)
		cancel()
	}
}

func TestSystemSessionLivesForItsWholeTime(t *testing.T) {
	client := newCluster(t, 1).Dial()
	r, err := client.TimeToLive(t.Context(), session(t, client, 9900*time.Millisecond).lease)
	require.NoError(t, err)
	require.EqualValues(t, 10, r.GrantedTTL)
}

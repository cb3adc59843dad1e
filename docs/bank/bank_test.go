// Package bank has the programs of chapter 12. Each runs against three real servers.
package bank

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// transfer moves amount from one account to another, once for each id.
func transfer(ctx context.Context, c *kvclient.KVClient, id, from, to string, amount int64) (kvclient.WriteResult, error) {
	return c.Txn(ctx, []kvclient.Write{
		{Op: kvclient.OpAdd, Key: from, Amount: -amount, Min: new(int64(0))},
		{Op: kvclient.OpAdd, Key: to, Amount: amount},
	}, kvclient.WithIdempotencyKey(id))
}

func TestTransfer(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, cluster *kvtest.Cluster) {
		ctx := t.Context()
		c := cluster.Client()
		expect := func(what, want string) {
			t.Helper()
			got, err := c.GetMany(ctx, "ann", "bob")
			require.NoError(t, err)
			accounts := fmt.Sprintf("ann %s, bob %s", got[0].Value, got[1].Value)
			t.Logf("%s: %s", what, accounts)
			require.Equal(t, want, accounts)
		}
		_, err := c.Add(ctx, "ann", 100)
		require.NoError(t, err)

		_, err = transfer(ctx, c, "order 17", "ann", "bob", 30)
		require.NoError(t, err)
		expect("order 17 moves 30", "ann 70, bob 30")

		cluster.CrashLeader()
		again, err := transfer(ctx, cluster.Client(), "order 17", "ann", "bob", 30)
		require.NoError(t, err)
		require.True(t, again.Duplicate)
		expect("order 17 again, from a new client to a new leader", "ann 70, bob 30")

		_, err = transfer(ctx, c, "order 18", "ann", "bob", 80)
		require.ErrorIs(t, err, kvclient.ErrConditionFailed)
		expect("order 18 wants 80 and is refused", "ann 70, bob 30")

		_, err = c.Add(ctx, "ann", 50)
		require.NoError(t, err)
		_, err = transfer(ctx, c, "order 18", "ann", "bob", 80)
		require.ErrorIs(t, err, kvclient.ErrConditionFailed)
		expect("ann gets 50, and order 18 is still refused", "ann 120, bob 30")
	})
}

// tryLock takes the lock if it is free, and returns its token.
func tryLock(ctx context.Context, c *kvclient.KVClient, name string, ttl time.Duration) (token uint64, err error) {
	result, err := c.Put(ctx, "lock", name, kvclient.IfVersion(0), kvclient.TTL(ttl))
	return result.Version, err
}

// A saver writes the report for a program that believes that it holds the lock.
type saver func(ctx context.Context, c *kvclient.KVClient, token uint64, report string) error

func saveTrusting(ctx context.Context, c *kvclient.KVClient, _ uint64, report string) error {
	_, err := c.Put(ctx, "report", report)
	return err
}

func saveFenced(ctx context.Context, c *kvclient.KVClient, token uint64, report string) error {
	_, err := c.Txn(ctx, []kvclient.Write{
		{Op: kvclient.OpCheck, Key: "lock", IfVersion: &token},
		{Op: kvclient.OpPut, Key: "report", Value: report},
	})
	return err
}

// pausedHolder lets Ann and Bob each add a name to the report, under the lock. Ann is paused
// between her read and her write. It returns the report in the end, and what Ann's write returned.
func pausedHolder(t *testing.T, cluster *kvtest.Cluster, save saver) (string, error) {
	t.Helper()
	ctx := t.Context()
	ann, bob := cluster.Client(), cluster.Client()
	read := func(c *kvclient.KVClient) string {
		got, err := c.Get(ctx, "report")
		require.NoError(t, err)
		return got.Value
	}

	annToken, err := tryLock(ctx, ann, "ann", 200*time.Millisecond)
	require.NoError(t, err)
	annRead := read(ann)
	t.Logf("ann has the lock with token %d, reads %q, and is paused", annToken, annRead)

	lock, err := bob.Lock(ctx, "lock", "bob", time.Minute) // waits until Ann's key has expired
	require.NoError(t, err)
	require.Greater(t, lock.Token(), annToken)
	require.NoError(t, save(ctx, bob, lock.Token(), read(bob)+"bob;"))
	t.Logf("bob has the lock with token %d, and saves %q", lock.Token(), read(bob))

	annErr := save(ctx, ann, annToken, annRead+"ann;")
	report := read(bob)
	t.Logf("ann wakes up and saves; refused: %t; the report is %q", errors.Is(annErr, kvclient.ErrConditionFailed), report)
	require.NoError(t, lock.Unlock(ctx))
	return report, annErr
}

func TestLockAloneLosesAWrite(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, cluster *kvtest.Cluster) {
		report, err := pausedHolder(t, cluster, saveTrusting)
		require.NoError(t, err)
		require.Equal(t, "ann;", report)
	})
}

func TestTokenRefusesTheOldHolder(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, cluster *kvtest.Cluster) {
		report, err := pausedHolder(t, cluster, saveFenced)
		require.ErrorIs(t, err, kvclient.ErrConditionFailed)
		require.Equal(t, "bob;", report)
	})
}

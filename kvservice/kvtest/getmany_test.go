package kvtest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// A GetMany whose values do not fit into one answer can never succeed, so it must not get a status that
// means "try again".
func TestGetManyAboveOneAnswerIsTooLarge(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, cluster *kvtest.Cluster) {
		kv := cluster.Client()
		_, err := kv.Put(t.Context(), "k", strings.Repeat("v", 1<<20))
		require.NoError(t, err)
		keys := strings.Fields(strings.Repeat("k ", 9))
		_, err = kv.GetMany(t.Context(), keys...)
		var refused *kvclient.StatusError
		require.ErrorAs(t, err, &refused)
		require.Equal(t, api.StatusTooLarge, refused.Status)
		require.Contains(t, fmt.Sprint(err), "the first 8 of 9 keys")
	})
}

// A program that reads with GetMany must get as far as its write.
func TestLoseAnswersSparesGetMany(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		kv := c.Client()
		c.LoseAnswers(time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, err := kv.Get(ctx, "a")
		require.NoError(t, err)
		_, err = kv.GetMany(ctx, "a", "b")
		require.NoError(t, err)
	})
}

func TestGetManyIsNotTheNextWrite(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		crashed := c.CrashLeaderBeforeAnswer()
		_, err := c.Client().GetMany(t.Context(), "a", "b")
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.Zero(t, len(crashed), "a read has used up the crash that was meant for the write")
	})
}

package kvtest

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
)

func TestReportShowsWhenADelayedWriteIsExecuted(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		kv := c.Client()
		_, err := kv.Put(t.Context(), "late", "5")
		require.NoError(t, err)
		c.DelayRequests(time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, err = kv.Add(ctx, "late", 7, kvclient.WithIdempotencyKey("1"))
		require.Error(t, err)
		c.StopChaos()
		for i := range shownLines + 10 {
			_, err = kv.Get(t.Context(), strconv.Itoa(i))
			require.NoError(t, err)
		}
		require.Regexp(t, `(?s)"late".* -> OK "PrevValue":"5".*the faults end.*"late".* IS EXECUTED NOW\n +… \(1\d not shown\)\n`, c.report())
	})
}

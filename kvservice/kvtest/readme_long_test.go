//go:build long

package kvtest_test

import (
	"context"
	"testing"
	"time"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

func TestEachOrderCountsOnce(t *testing.T) {
	kvtest.Chaos(t, 20, func(t *testing.T, c *kvtest.Cluster) {
		kv := c.Client()
		for orders := []string{"a", "b", "c", "d", "e"}; len(orders) > 0; {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if _, err := kv.Add(ctx, "sold", 1, kvclient.WithIdempotencyKey(orders[0])); err == nil {
				orders = orders[1:] // after an error, the loop tries the same order again
			}
			cancel()
		}
		c.StopChaos()
		if got, err := kv.Get(t.Context(), "sold"); err != nil || got.Value != "5" {
			t.Fatalf("5 orders were counted as %q; error: %v", got.Value, err)
		}
	})
}

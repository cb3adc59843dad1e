//go:build long

package kvtest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

func TestEachOrderCountsOnce(t *testing.T) {
	kvtest.Chaos(t, 10, func(t *testing.T, c *kvtest.Cluster) {
		kv := c.Client()
		for order := 0; order < 5; {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if _, err := kv.Add(ctx, "sold", 1, kvclient.WithIdempotencyKey(fmt.Sprint(order))); err == nil {
				order++ // after an error, the loop tries the same order again
			}
			cancel()
		}
		c.StopChaos()
		if got, err := kv.Get(t.Context(), "sold"); err != nil || got.Value != "5" {
			t.Fatalf("sold %q of 5 orders, error %v", got.Value, err)
		}
	})
}

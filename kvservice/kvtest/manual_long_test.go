//go:build long

package kvtest_test

import (
	"context"
	"testing"
	"time"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

func TestEveryMailIsSent(t *testing.T) {
	kvtest.Chaos(t, 20, func(t *testing.T, c *kvtest.Cluster) {
		c.StopChaos()
		if _, err := c.Client().Put(t.Context(), "job/1", "mail"); err != nil {
			t.Fatal(err)
		}
		c.StartChaos()
		sent := map[string]bool{} // stands for the mail server, so it survives a kill
		c.RunProcess(t.Context(), "consumer", func(ctx context.Context, kv *kvclient.KVClient) error {
			for job, err := range kv.ScanAll(ctx, kvclient.Scan{Prefix: "job/"}) {
				if err != nil {
					return err // the process exits, and is started again
				}
				sent[job.Key] = true
				if _, err := kv.Delete(ctx, job.Key); err != nil {
					return err
				}
			}
			return nil
		})
		c.StopChaos()
		if !sent["job/1"] {
			t.Fatal("the mail was never sent")
		}
	})
}

func TestLostAnswerCountsOnce(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		c.LoseAnswers(3 * time.Second)
		if n, err := c.Client().Add(t.Context(), "sold", 1); err != nil || n != 1 {
			t.Fatalf("1 order was counted as %d; error: %v", n, err)
		}
	})
}

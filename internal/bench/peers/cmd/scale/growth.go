package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"raftkv/internal/bench/peers/internal/digits"
	"raftkv/internal/bench/peers/internal/requests"
	"raftkv/kvclient/load"
)

// growth fills the store with n keys. Then clients overwrite and read random keys. Finally all
// servers take a snapshot, and are killed and restarted.
func (c *cluster) growth(ctx context.Context, n int, duration time.Duration) error {
	before := c.Written()
	err := c.load(ctx, fmt.Sprintf("fill in %d keys, in batches", n), requests.Batch, 16, n, len(value),
		func(l *requests.Load) load.Report { return l.Fill(ctx) })
	if err != nil {
		return err
	}
	c.reportWritten(before, n)
	if err := c.settle(ctx); err != nil {
		return err
	}
	for _, op := range []requests.Op{requests.Put, requests.Get} {
		err := c.load(ctx, fmt.Sprintf("%s random ones, 64 clients", op), op, 64, n, len(value),
			func(l *requests.Load) load.Report { return l.Run(ctx, duration) })
		if err != nil {
			return err
		}
	}
	if err := c.snapshots(ctx); err != nil {
		return err
	}
	return c.restart(ctx, "read the last key", func() error { return c.find(ctx, n-1) })
}

// reportWritten prints what a server has written to its disk for each of n keys: the log, and the
// snapshots so far.
func (c *cluster) reportWritten(before []int, n int) {
	var each []int
	for i, now := range c.Written() {
		each = append(each, (now-before[i])/n)
	}
	fmt.Printf("  bytes to the disk for each key, by server: %v; a key and its value have %d\n", each, len(requests.Key(0))+len(value))
}

// large writes n values of 1 MiB, overwrites each of them, and then kills and restarts all servers.
func (c *cluster) large(ctx context.Context, n int) error {
	for _, what := range []string{fmt.Sprintf("put %d values of 1 MiB", n), "overwrite them"} {
		if err := c.load(ctx, what, requests.Put, 4, n, 1<<20, func(l *requests.Load) load.Report { return l.Fill(ctx) }); err != nil {
			return err
		}
	}
	return c.restart(ctx, "read the last key", func() error { return c.find(ctx, n-1) })
}

// load runs a load with the lightweight clients of package requests, and prints its report and its
// throughput.
func (c *cluster) load(
	ctx context.Context, what string, op requests.Op, clients, keys, valueBytes int, run func(*requests.Load) load.Report,
) error {
	session := requests.NewSession(c.addrs, requests.Raftkv, clients, max(0, slices.Index(c.addrs, c.leader)), time.Minute)
	defer session.Close()
	l := requests.New(session, op, clients, keys, valueBytes)
	l.WholeBatches = true // otherwise pauses of this process would be measured as pauses of the servers
	var result load.Report
	err := c.report(ctx, what, func() error {
		result = run(l)
		return ctx.Err()
	})
	if failed, last := l.Errors(); failed > 0 {
		fmt.Printf("  %d tries failed, the last: %v\n", failed, last)
	}
	if err != nil {
		return err
	}
	rate := result.Throughput()
	if op == requests.Batch {
		rate *= requests.BatchSize
	}
	fmt.Printf("  %s a second\n", digits.Two(rate))
	return nil
}

func (c *cluster) find(ctx context.Context, key int) error {
	answer, err := c.kv.Get(ctx, requests.Key(key))
	if err == nil && !answer.KeyFound {
		return errors.New("the store has lost the key")
	}
	return err
}

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/api"
	"raftkv/internal/bench/peers/internal/requests"
	"raftkv/kvclient"
)

var value = strings.Repeat("v", 100)

// expiry writes n keys whose TTLs all end at the same moment, and waits until the keys have
// expired.
func (c *cluster) expiry(ctx context.Context, n int) error {
	deadline := time.Now().Add(time.Second + time.Duration(n)*100*time.Microsecond)
	err := c.report(ctx, fmt.Sprintf("write %d keys with a lifetime", n), func() error {
		for from := 0; from < n; from += 100 {
			ttl := time.Until(deadline).Milliseconds()
			if ttl < api.MinTTLMillis {
				return errors.New("the deadline came before the last key; this machine is too slow")
			}
			var writes []kvclient.Write
			for i := from; i < min(n, from+100); i++ {
				writes = append(writes, kvclient.Write{Op: kvclient.OpPut, Key: fmt.Sprintf("key/%012d", i), Value: value, TTLMillis: uint64(ttl)})
			}
			if _, err := c.kv.Txn(ctx, writes); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	time.Sleep(time.Until(deadline))
	return c.report(ctx, "from the deadline until all have expired", func() error {
		for {
			if status, err := c.status(ctx); err != nil || status.Keys == 1 {
				return err
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
}

// idempotency sends n puts, each with an Idempotency-Key of 36 characters. Most puts replace a
// value, and the deduplication table keeps that old value as part of the result. Then all servers
// take a snapshot, and are killed and restarted.
func (c *cluster) idempotency(ctx context.Context, n int) error {
	if _, err := c.kv.RaiseLimits(ctx, api.LimitsRequest{Places: uint64(max(n, 100_000))}); err != nil {
		return err
	}
	var failures atomic.Int64
	err := c.report(ctx, fmt.Sprintf("put with %d Idempotency-Keys", n), func() error {
		const senders = 128
		ctx, fail := context.WithCancelCause(ctx)
		defer fail(nil)
		var all sync.WaitGroup
		for s := range senders {
			all.Go(func() {
				conn := requests.Dial(c.leader, time.Minute) // if this server loses the leadership, it forwards the requests to the new leader
				defer conn.Close()
				for i := s; i < n && ctx.Err() == nil; i += senders {
					if err := retry(&failures, func() error { _, err := putWithKey(conn, i); return err }); err != nil {
						fail(err)
					}
				}
			})
		}
		all.Wait()
		return context.Cause(ctx)
	})
	if n := failures.Load(); n > 0 {
		fmt.Printf("  %d tries failed\n", n)
	}
	if err != nil {
		return err
	}
	if err := c.snapshots(ctx); err != nil {
		return err
	}
	return c.restart(ctx, "repeat the first key", func() error {
		if _, err := c.kv.Get(ctx, "probe"); err != nil {
			return err
		}
		conn := requests.Dial(c.leader, time.Minute)
		defer conn.Close()
		repeated, err := putWithKey(conn, 0)
		if err == nil && !repeated {
			return errors.New("the store has forgotten the key")
		}
		return err
	})
}

// retry calls the function until it succeeds, at most 100 times, and counts the failures.
func retry(failures *atomic.Int64, try func() error) (err error) {
	for range 100 {
		if err = try(); err == nil {
			return nil
		}
		failures.Add(1)
		time.Sleep(50 * time.Millisecond)
	}
	return err
}

// putWithKey sends request number i, and reports whether the store recognized it as a duplicate.
func putWithKey(conn *requests.Conn, i int) (repeated bool, err error) {
	conn.Header = fmt.Sprintf("%s: %036x\r\n", api.HeaderIdempotencyKey, uint64(i)*0x9e3779b97f4a7c15) // the multiplication scatters the keys, like random keys
	status, answer, err := conn.Post(api.PathPut, fmt.Appendf(nil, `{"Key":"key/%d","Value":"%s"}`, i%1000, value))
	repeated = bytes.Contains(answer, []byte("Duplicate")) // matches a duplicate with or without its cached result
	if err == nil && !repeated && status != http.StatusOK {
		err = fmt.Errorf("request %d: %s", i, answer)
	}
	return repeated, err
}

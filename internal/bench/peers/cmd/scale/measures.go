package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"raftkv/api"
	"raftkv/kvclient"
)

var value = strings.Repeat("v", 100)

// expiry writes n keys with one deadline, and waits until they are gone.
func (c *cluster) expiry(ctx context.Context, n int) error {
	deadline := time.Now().Add(time.Second + time.Duration(n)*50*time.Microsecond)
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

// idempotency sends n puts, each with an Idempotency-Key of 36 characters. Most replace a value,
// which the store remembers with them. Then all servers take a snapshot, and are killed.
func (c *cluster) idempotency(ctx context.Context, n int) error {
	if _, err := c.kv.RaiseLimits(ctx, api.LimitsRequest{Places: uint64(max(n, 100_000))}); err != nil {
		return err
	}
	const senders = 128
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: senders}}
	err := c.report(ctx, fmt.Sprintf("put with %d Idempotency-Keys", n), func() error {
		failures := make([]error, senders)
		var all sync.WaitGroup
		for s := range senders {
			all.Go(func() {
				for i := s; i < n && failures[s] == nil; i += senders {
					_, failures[s] = c.putWithKey(ctx, web, i)
				}
			})
		}
		all.Wait()
		return errors.Join(failures...)
	})
	if err != nil {
		return err
	}
	err = c.report(ctx, "a snapshot on each server", func() error {
		for _, addr := range c.addrs {
			if _, err := c.kv.TakeSnapshot(ctx, addr); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	c.KillAll()
	if err := c.StartAll(); err != nil {
		return err
	}
	return c.report(ctx, "after kill -9 of all, repeat the first key", func() error {
		if _, err := c.kv.Get(ctx, "probe"); err != nil {
			return err
		}
		repeated, err := c.putWithKey(ctx, web, 0)
		if err == nil && !repeated {
			return errors.New("the store has forgotten the key")
		}
		return err
	})
}

// putWithKey sends request number i, and reports whether the store knew it.
func (c *cluster) putWithKey(ctx context.Context, web *http.Client, i int) (repeated bool, err error) {
	body := fmt.Sprintf(`{"Key":"key/%d","Value":%q}`, i%1000, value)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.leader+api.PathPut, strings.NewReader(body))
	if err != nil {
		return false, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set(api.HeaderIdempotencyKey, fmt.Sprintf("%036x", uint64(i)*0x9e3779b97f4a7c15)) // in no order
	response, err := web.Do(request)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	repeated = strings.Contains(string(answer), "Duplicate") // with its result, or without
	if err == nil && !repeated && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("request %d: %s", i, answer)
	}
	return repeated, err
}

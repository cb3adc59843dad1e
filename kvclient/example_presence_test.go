package kvclient_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftkv/kvclient"
)

// announce keeps key in the store until ctx ends.
func announce(ctx context.Context, kv *kvclient.KVClient, key, address string, ttl time.Duration) error {
	for {
		alive, err := kv.Txn(ctx, []kvclient.Write{
			{Op: kvclient.OpPut, Key: key, Value: address, TTLMillis: uint64(max(1, ttl.Milliseconds()))}, // 0 would mean no TTL
		})
		for err == nil {
			select {
			case <-time.After(ttl / 3):
				err = kv.Renew(ctx, key, alive.Version, ttl)
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if !errors.Is(err, kvclient.ErrConditionFailed) { // which says that the key has expired or changed
			return err
		}
	}
}

// A key with a TTL shows that a program is alive, for as long as the program renews the key.
func Example_presence() {
	ctx, kv, stop := connect()
	defer stop()

	alive, die := context.WithCancel(ctx)
	defer die()
	go func() { _ = announce(alive, kv, "worker/7", "10.0.0.7:80", 200*time.Millisecond) }() // returns the error of alive
	for workers, err := range kv.Watch(ctx, kvclient.Watch{Prefix: "worker/"}) {
		if len(must(workers, err)) == 0 && alive.Err() != nil {
			fmt.Println("no worker is alive")
			break
		}
		if len(workers) > 0 && alive.Err() == nil {
			fmt.Println(workers[0].Key, "is alive")
			die()
		}
	}
	// Output:
	// worker/7 is alive
	// no worker is alive
}

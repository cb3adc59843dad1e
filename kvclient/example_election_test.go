package kvclient_test

import (
	"context"
	"fmt"
	"time"

	"raftkv/kvclient"
)

// lead waits until this program is the leader, and calls work. The function work must return when its
// context ends: either ctx has ended, or the lock may be lost and another program can become the leader.
func lead(ctx context.Context, kv *kvclient.KVClient, address string, work func(context.Context) error) error {
	lock, err := kv.Lock(ctx, "leader", address, 10*time.Second)
	if err != nil {
		return err
	}
	defer func() {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second) // ctx may have ended
		defer cancel()
		_ = lock.Unlock(cleanup) // if this fails, the lock expires
	}()
	leading, resign := context.WithCancel(lock.Context())
	defer resign()
	stop := context.AfterFunc(ctx, resign) // cancelling ctx does not cancel the lock's context
	defer stop()
	return work(leading)
}

// The leader is the holder of a lock. All others can read or watch who that is.
func Example_election() {
	ctx, kv, stop := connect()
	defer stop()

	must(0, lead(ctx, kv, "10.0.0.7:80", func(ctx context.Context) error {
		leader, err := kv.Get(ctx, "leader")
		fmt.Println("the leader is", leader.Value)
		return err
	}))
	// Output: the leader is 10.0.0.7:80
}

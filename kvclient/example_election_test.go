package kvclient_test

import (
	"context"
	"fmt"
	"time"

	"raftkv/kvclient"
)

// lead waits until this program is the leader, and calls work. The function work must return when its
// context ends: either ctx has ended, or the lock may be lost and another program can become the leader.
// A write that work has already sent can arrive after that, so work must fence its writes with the lock.
func lead(ctx context.Context, kv *kvclient.KVClient, address string, work func(context.Context, *kvclient.Lock) error) error {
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
	return work(leading, lock)
}

// publishPlan is a leader's write. The check makes the store refuse it once another program holds the lock.
func publishPlan(ctx context.Context, kv *kvclient.KVClient, lock *kvclient.Lock, plan string) error {
	_, err := kv.Txn(ctx, []kvclient.Write{lock.Check(), {Op: kvclient.OpPut, Key: "plan", Value: plan}})
	return err
}

// The leader is the holder of a lock. All others can read or watch who that is.
func Example_election() {
	ctx, kv, stop := connect()
	defer stop()

	must(0, lead(ctx, kv, "10.0.0.7:80", func(ctx context.Context, lock *kvclient.Lock) error {
		leader, err := kv.Get(ctx, "leader")
		if err != nil {
			return err
		}
		fmt.Println("the leader is", leader.Value)
		return publishPlan(ctx, kv, lock, "A")
	}))
	// Output: the leader is 10.0.0.7:80
}

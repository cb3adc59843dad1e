package kvclient_test

import (
	"context"
	"errors"
	"fmt"

	"raftkv/kvclient"
)

// enqueue adds a job to the queue, unless a job with this name was added in the last 24 hours.
func enqueue(ctx context.Context, kv *kvclient.KVClient, name, job string) error {
	if name == "" {
		return errors.New("a job needs a name")
	}
	number, err := kv.Add(ctx, "last-job", 1)
	if errors.Is(err, kvclient.ErrDuplicate) { // not passed on, because the caller could take it for success
		return errors.New("the job was not added, because its number is unknown; call enqueue again")
	}
	if err != nil {
		return err
	}
	key := fmt.Sprintf("job/%020d", number)
	_, err = kv.Txn(ctx, []kvclient.Write{
		{Op: kvclient.OpPut, Key: "queued/" + name, Value: key, IfVersion: new(uint64(0)), TTLMillis: 24 * 60 * 60 * 1000},
		{Op: kvclient.OpPut, Key: key, Value: job},
	})
	if errors.Is(err, kvclient.ErrConditionFailed) { // an earlier call has added the job
		return nil
	}
	return err
}

// consume calls work for each job, and stores the result, until ctx ends.
func consume(ctx context.Context, kv *kvclient.KVClient, work func(job string) (result string)) error {
	for head, err := range kv.Watch(ctx, kvclient.Watch{Prefix: "job/", Limit: 1}) {
		if err != nil {
			return err
		}
		if len(head) == 0 {
			continue
		}
		job := head[0]
		_, err = kv.Txn(ctx, []kvclient.Write{
			{Op: kvclient.OpDelete, Key: job.Key, IfVersion: &job.Version},
			{Op: kvclient.OpPut, Key: "result/" + job.Key, Value: work(job.Value)},
		})
		if err != nil && !errors.Is(err, kvclient.ErrConditionFailed) { // which says that another consumer was faster
			return err
		}
	}
	return nil
}

// awaitResult waits for the result of a job that was added in the last 24 hours.
func awaitResult(ctx context.Context, kv *kvclient.KVClient, name string) (string, error) {
	marker, err := kv.Get(ctx, "queued/"+name)
	if err != nil {
		return "", err
	}
	if !marker.KeyFound {
		return "", fmt.Errorf("no job named %q was added in the last 24 hours", name)
	}
	for result, err := range kv.Watch(ctx, kvclient.Watch{Key: "result/" + marker.Value}) {
		if err != nil {
			return "", err
		}
		if len(result) > 0 {
			return result[0].Value, nil
		}
	}
	return "", ctx.Err()
}

// Each job is queued once and has exactly one result, even if producers and consumers die.
func Example_queue() {
	ctx, kv, stop := connect()
	defer stop()

	must(0, enqueue(ctx, kv, "shirt-1", "wash"))
	must(0, enqueue(ctx, kv, "shirt-1", "wash")) // the producer has crashed, and begins again
	must(0, enqueue(ctx, kv, "shirt-2", "dry"))
	go func() { _ = consume(ctx, kv, func(job string) string { return job + " is done" }) }() // returns the error of ctx
	fmt.Println(must(awaitResult(ctx, kv, "shirt-1")) + ", " + must(awaitResult(ctx, kv, "shirt-2")))
	// Output: wash is done, dry is done
}

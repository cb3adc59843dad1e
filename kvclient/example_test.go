package kvclient_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"time"

	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
)

// A transfer changes both accounts or neither. Because it has an Idempotency-Key, any program can retry
// it.
func Example_transfer() {
	ctx, kv, stop := connect()
	defer stop()
	must(kv.Put(ctx, "ann", "15"))

	transfer := []kvclient.Write{
		{Op: kvclient.OpAdd, Key: "ann", Amount: -10, Min: new(int64(0))},
		{Op: kvclient.OpAdd, Key: "bob", Amount: 10},
	}
	for _, order := range []string{"order-1", "order-1", "order-2"} {
		result, err := kv.Txn(ctx, transfer, kvclient.RequireIdempotencyKey(order))
		switch {
		case errors.Is(err, kvclient.ErrConditionFailed):
			fmt.Println(order, "is refused")
		case err != nil:
			log.Panic(err) // after an UnknownError, send it again with the same key
		default:
			fmt.Println(order, "is paid; duplicate:", result.Duplicate)
		}
	}
	accounts := must(kv.GetMany(ctx, "ann", "bob"))
	fmt.Println(accounts[0].Value, accounts[1].Value)
	// Output:
	// order-1 is paid; duplicate: false
	// order-1 is paid; duplicate: true
	// order-2 is refused
	// 5 10
}

// Add needs no read, so callers do not conflict.
func Example_counter() {
	ctx, kv, stop := connect()
	defer stop()

	visits := must(kv.Add(ctx, "visits", 1))
	fmt.Println(visits, must(kv.Add(ctx, "visits", 1)))
	// Output: 1 2
}

// A change that Add cannot express: read, decide, and write only if nothing has changed.
func Example_update() {
	ctx, kv, stop := connect()
	defer stop()
	must(kv.Put(ctx, "name", "ann"))

	err := kvclient.ErrConditionFailed
	for errors.Is(err, kvclient.ErrConditionFailed) {
		old := must(kv.Get(ctx, "name"))
		_, err = kv.Put(ctx, "name", strings.ToUpper(old.Value), kvclient.IfVersion(old.Version))
	}
	fmt.Println(must(kv.Get(ctx, "name")).Value, err)
	// Output: ANN <nil>
}

// Each transaction checks the lock. So a holder that has lost it cannot write.
func Example_lock() {
	ctx, kv, stop := connect()
	defer stop()

	lock := must(kv.Lock(ctx, "lock/report", "ann", 10*time.Second))
	write := []kvclient.Write{lock.Check(), {Op: kvclient.OpPut, Key: "report", Value: "done"}}
	_, err := kv.Txn(lock.Context(), write)
	fmt.Println(err, lock.Unlock(ctx))

	_, err = kv.Txn(ctx, write)
	fmt.Println("too late:", errors.Is(err, kvclient.ErrConditionFailed))
	// Output:
	// <nil> <nil>
	// too late: true
}

// The leader is the holder of a lock. All others can watch who that is.
func Example_election() {
	ctx, kv, stop := connect()
	defer stop()

	go func() {
		if lock, err := kv.Lock(ctx, "leader", "10.0.0.7:80", 10*time.Second); err == nil {
			<-lock.Context().Done() // lead until this ends
		}
	}()
	for leaders, err := range kv.Watch(ctx, kvclient.Watch{Key: "leader"}) {
		if len(must(leaders, err)) == 1 {
			fmt.Println("the leader is", leaders[0].Value)
			break
		}
	}
	// Output: the leader is 10.0.0.7:80
}

// A watch sees all of a transaction or nothing of it.
func Example_configuration() {
	ctx, kv, stop := connect()
	defer stop()

	for settings, err := range kv.Watch(ctx, kvclient.Watch{Prefix: "cfg/"}) {
		fmt.Println(len(must(settings, err)), "settings")
		if len(settings) > 0 {
			break
		}
		must(kv.Txn(ctx, []kvclient.Write{
			{Op: kvclient.OpPut, Key: "cfg/host", Value: "db2"},
			{Op: kvclient.OpPut, Key: "cfg/port", Value: "5433"},
		}))
	}
	// Output:
	// 0 settings
	// 2 settings
}

// A key with a TTL shows that a program is alive, for as long as the program renews the key.
func Example_presence() {
	ctx, kv, stop := connect()
	defer stop()

	alive := must(kv.Put(ctx, "worker/7", "10.0.0.7:80", kvclient.TTL(time.Minute)))
	fmt.Println(kv.Renew(ctx, "worker/7", alive.Version, 100*time.Millisecond))
	for workers, err := range kv.Watch(ctx, kvclient.Watch{Prefix: "worker/"}) {
		if len(must(workers, err)) == 0 {
			break
		}
	}
	fmt.Println("expired:", errors.Is(kv.Renew(ctx, "worker/7", alive.Version, time.Minute), kvclient.ErrConditionFailed))
	// Output:
	// <nil>
	// expired: true
}

// One transaction takes a job and stores its result. So each job has exactly one result, even if
// consumers die or work on the same job.
func Example_queue() {
	ctx, kv, stop := connect()
	defer stop()

	for _, job := range []string{"wash", "dry"} {
		number := must(kv.Add(ctx, "last-job", 1))
		must(kv.Put(ctx, fmt.Sprintf("job/%020d", number), job))
	}
	for head, err := range kv.Watch(ctx, kvclient.Watch{Prefix: "job/", Limit: 1}) {
		if len(must(head, err)) == 0 {
			break // a real consumer continues, and so waits for the next job
		}
		job := head[0]
		_, err = kv.Txn(ctx, []kvclient.Write{
			{Op: kvclient.OpDelete, Key: job.Key, IfVersion: &job.Version},
			{Op: kvclient.OpPut, Key: "result/" + job.Key, Value: job.Value + " is done"},
		})
		if err != nil && !errors.Is(err, kvclient.ErrConditionFailed) { // which says that another consumer was faster
			log.Panic(err)
		}
	}
	for result, err := range kv.ScanAll(ctx, kvclient.Scan{Prefix: "result/"}) {
		fmt.Println(must(result, err).Value)
	}
	// Output:
	// wash is done
	// dry is done
}

// If a write ends with an UnknownError, Resume finds out its result, and never applies it twice.
func ExampleKVClient_Resume() {
	ctx, kv, stop := connect()
	defer stop()

	soon, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_, err := kv.Append(soon, "cart", "pen;")
	if unknown := new(kvclient.UnknownError); errors.As(err, &unknown) {
		_, err = kv.Resume(ctx, unknown.Identity(), unknown.Write)
	}
	fmt.Println(must(kv.Get(ctx, "cart")).Value, err)
	// Output: pen; <nil>
}

// connect starts a cluster of one server for an example. A real program needs only kvclient.New.
//
// If EXAMPLE_ENDPOINTS is set, the examples use that cluster. That cluster must have no keys.
func connect() (_ context.Context, _ *kvclient.KVClient, stop func()) {
	endpoints, stopServer := os.Getenv("EXAMPLE_ENDPOINTS"), func() {}
	if endpoints == "" {
		dir := must(os.MkdirTemp("", "raftkv-example"))
		peers := must(net.Listen("tcp", "127.0.0.1:0"))
		node := must(kvservice.Start(kvservice.NodeConfig{
			ID: 1, Data: dir, HTTPAddr: "127.0.0.1:0", ElectionTimeout: 50 * time.Millisecond,
			RaftListener: peers, Members: map[raft.ServerID]string{1: peers.Addr().String()},
		}))
		endpoints, stopServer = node.HTTPAddr(), func() {
			node.StopNow()
			must(0, errors.Join(node.Stop(), os.RemoveAll(dir)))
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	kv := kvclient.New(strings.Split(endpoints, ","))
	return ctx, kv, func() {
		cancel()
		must(0, kv.Close())
		stopServer()
	}
}

// The function must replaces the error handling that a real program would have.
func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}

// This program sells a pen, gets no answer from etcd, and asks again.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"raftkv/engines/etcd/sessions"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{cmp.Or(os.Getenv("ETCD"), "127.0.0.1:2379")},
		// Without pings, the client would keep renewing its leases at a member that hangs, and sessions would expire.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 2 * time.Second,
		// This also limits the wait for a new session's first renewal, so it must be longer than both together.
		DialTimeout: 15 * time.Second,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	// For writes of this program: put a session in the place of the client's KV.
	session, err := sessions.Open(ctx, client, time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second) // ctx may have ended
		defer cancel()
		_ = session.Close(cleanup) // if this fails, the session expires
	}()
	client.KV = session
	if _, err := client.Put(ctx, "pens", "10"); err != nil {
		log.Fatal(err)
	}

	// For requests of others: each has an idempotency key.
	leases := sessions.NewLeases(client, 24*time.Hour)
	sell := func(stm concurrency.STM) (answer string, err error) {
		pens, err := strconv.Atoi(stm.Get("pens"))
		stm.Put("pens", strconv.Itoa(pens-1))
		return fmt.Sprintf("sold; there are %d pens left", pens-1), err
	}
	key := "order " + time.Now().String()
	for range 2 {
		day, err := leases.Next(ctx)
		if err != nil {
			log.Fatal(err)
		}
		answer, err := sessions.Once(ctx, client, key, day, sell)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(answer)
	}
}

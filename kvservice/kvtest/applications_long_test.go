//go:build long

package kvtest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// application is a small program with one typical bug, unless correct is set. It uses only what
// docs/testing.md and docs/recipes.md describe, and returns an error if its result is wrong.
type application func(t *testing.T, c *kvtest.Cluster, correct bool) error

var applications = map[string]application{
	"RetryAsANewWrite":       countVisits,
	"UnknownTakenForFailure": chargeOrders,
	"LockWithoutFencing":     numberInvoices,
	"ReadTakenForProof":      logEvents,
	"TransferInTwoWrites":    moveMoney,
}

// countVisits uses plain HTTP, and retries until it gets a 200.
func countVisits(t *testing.T, c *kvtest.Cluster, correct bool) error {
	client := &http.Client{Transport: c.Transport(), Timeout: 2 * time.Second}
	count := func(visit int, addr string) bool {
		request, _ := http.NewRequest("POST", "http://"+addr+"/add", strings.NewReader(`{"Key": "visits", "Amount": 1}`))
		request.Header.Set("Content-Type", "application/json")
		if correct {
			request.Header.Set("Idempotency-Key", fmt.Sprint("visit-", visit))
		}
		answer, err := client.Do(request)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		return answer.StatusCode == http.StatusOK
	}
	for visit := range 10 {
		for attempt := 0; !count(visit, c.Addrs()[attempt%3]); attempt++ {
			time.Sleep(200 * time.Millisecond)
		}
	}
	c.StopChaos()
	return expect("visits", number(t, c, "visits"), 10)
}

// chargeOrders tells the customer after each error that nothing was charged.
func chargeOrders(t *testing.T, c *kvtest.Cluster, correct bool) error {
	kv := kvclient.New(c.Addrs(), c.ClientOption(), kvclient.WithDefaultTimeout(5*time.Second))
	defer kv.Close()
	confirmed := 0
	for order := range 10 {
		charge := func() error {
			_, err := kv.Add(t.Context(), "charged", 1, kvclient.WithIdempotencyKey(fmt.Sprint("order-", order)))
			return err
		}
		err := charge()
		if correct && errors.As(err, new(*kvclient.UnknownError)) {
			for ; err != nil; err = charge() {
				time.Sleep(200 * time.Millisecond)
			}
		}
		if err == nil {
			confirmed++
		}
	}
	c.StopChaos()
	return expect("charges", number(t, c, "charged"), confirmed)
}

// numberInvoices has two workers that take the next number under a lock. No number must be used twice.
func numberInvoices(t *testing.T, c *kvtest.Cluster, correct bool) error {
	next := func(kv *kvclient.KVClient) (int, error) {
		lock, err := kv.Lock(t.Context(), "lock", "worker", 5*time.Second)
		if err != nil {
			return 0, err
		}
		defer lock.Unlock(t.Context()) //nolint:errcheck // otherwise the lock expires
		last, err := kv.Get(t.Context(), "last")
		if err != nil {
			return 0, err
		}
		n, _ := strconv.Atoi(last.Value)
		writes := []kvclient.Write{{Op: kvclient.OpPut, Key: "last", Value: strconv.Itoa(n + 1)}}
		if correct {
			writes = append(writes, lock.Check())
		}
		_, err = kv.Txn(t.Context(), writes)
		return n + 1, err
	}
	var workers sync.WaitGroup
	var taken [2][]int
	for w := range taken {
		kv := c.Client()
		workers.Go(func() {
			for range 8 {
				if n, err := next(kv); err == nil {
					taken[w] = append(taken[w], n)
				}
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	workers.Wait()
	all := slices.Concat(taken[:]...)
	slices.Sort(all)
	return expect("different numbers", len(slices.Compact(all)), len(all))
}

// logEvents reads the log after an error, and sends the event again if it is missing. But the first
// request can still be on its way.
func logEvents(t *testing.T, c *kvtest.Cluster, correct bool) error {
	client := &http.Client{Transport: c.Transport(), Timeout: 2 * time.Second}
	kv := c.Client()
	for n, attempt := 0, 0; n < 10; attempt++ {
		event := fmt.Sprintf("<%d>", n)
		log, err := kv.Get(t.Context(), "log")
		if err != nil {
			continue
		}
		if strings.Contains(log.Value, event) {
			n++
			continue
		}
		fields := fmt.Sprintf(`"Key": "log", "Value": %q`, event)
		if correct {
			fields += fmt.Sprintf(`, "IfVersion": %d`, log.Version)
		}
		if answer, err := client.Post("http://"+c.Addrs()[attempt%3]+"/append", "application/json", strings.NewReader("{"+fields+"}")); err == nil {
			answer.Body.Close()
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.StopChaos()
	return expect("events", strings.Count(stored(t, c, "log"), "<"), 10)
}

// moveMoney gives up a transfer after an error, even if half of it is done.
func moveMoney(t *testing.T, c *kvtest.Cluster, correct bool) error {
	kv := c.Client()
	c.StopChaos()
	if _, err := kv.Put(t.Context(), "ann", "100"); err != nil {
		t.Fatal(err)
	}
	c.StartChaos()
	for range 10 {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		if correct {
			_, _ = kv.Txn(ctx, []kvclient.Write{{Op: kvclient.OpAdd, Key: "ann", Amount: -1}, {Op: kvclient.OpAdd, Key: "bob", Amount: 1}})
		} else if _, err := kv.Add(ctx, "ann", -1); err == nil {
			_, _ = kv.Add(ctx, "bob", 1)
		}
		cancel()
	}
	c.StopChaos()
	return expect("coins", number(t, c, "ann")+number(t, c, "bob"), 100)
}

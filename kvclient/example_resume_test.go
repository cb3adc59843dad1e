package kvclient_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftkv/kvclient"
)

// addToCart appends an item at most once, even if the append has no answer within timeout.
func addToCart(ctx context.Context, kv *kvclient.KVClient, item string, timeout time.Duration) error {
	soon, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := kv.Append(soon, "cart", item)
	if unknown, ok := errors.AsType[*kvclient.UnknownError](err); ok {
		_, err = kv.Resume(ctx, unknown.Identity(), unknown.Write)
	}
	if errors.Is(err, kvclient.ErrDuplicate) { // the item is in the cart; only the previous value is lost
		return nil
	}
	return err
}

// If a write ends with an UnknownError, Resume finds out its result, and never executes it twice.
func ExampleKVClient_Resume() {
	ctx, kv, stop := connect()
	defer stop()

	err := addToCart(ctx, kv, "pen;", 10*time.Second)
	fmt.Println(must(kv.Get(ctx, "cart")).Value, err)
	// Output: pen; <nil>
}

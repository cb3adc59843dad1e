package kvclient_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"raftkv/kvclient"
)

// countVisit counts a visit once, however often it is called, and returns the number of that visit,
// or 0 if the store has lost it.
func countVisit(ctx context.Context, kv *kvclient.KVClient, visit string) (int64, error) {
	if visit == "" {
		return 0, errors.New("a visit needs a name")
	}
	key := fmt.Sprintf("%x", sha256.Sum256([]byte("visit/"+visit)))
	number, err := kv.Add(ctx, "visits", 1, kvclient.WithIdempotencyKey(key))
	if errors.Is(err, kvclient.ErrDuplicate) {
		return 0, nil // the visit is counted, but its number is unknown
	}
	return number, err
}

// Add needs no read, so callers do not conflict.
func Example_counter() {
	ctx, kv, stop := connect()
	defer stop()

	for _, visit := range []string{"visit-1", "visit-1", "visit-2"} {
		fmt.Println(must(countVisit(ctx, kv, visit)))
	}
	// Output:
	// 1
	// 1
	// 2
}

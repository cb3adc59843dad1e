package kvclient_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"raftkv/kvclient"
)

// countVisit counts a visit once, however often it is called, and returns the number of that visit.
func countVisit(ctx context.Context, kv *kvclient.KVClient, visit string) (int64, error) {
	if visit == "" {
		return 0, errors.New("a visit needs a name")
	}
	key := fmt.Sprintf("%x", sha256.Sum256([]byte("visit/"+visit)))
	return kv.Add(ctx, "visits", 1, kvclient.RequireIdempotencyKey(key))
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

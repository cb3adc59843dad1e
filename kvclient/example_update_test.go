package kvclient_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftkv/kvclient"
)

// addTag adds a word to the key "tags", unless the key has that word.
func addTag(ctx context.Context, kv *kvclient.KVClient, tag string) error {
	for {
		old, err := kv.Get(ctx, "tags")
		if err != nil || slices.Contains(strings.Fields(old.Value), tag) {
			return err
		}
		_, err = kv.Put(ctx, "tags", old.Value+" "+tag, kvclient.IfVersion(old.Version))
		if !errors.Is(err, kvclient.ErrConditionFailed) {
			return err
		}
	}
}

// A change that Add cannot express: read, decide, and write only if nothing has changed.
func Example_update() {
	ctx, kv, stop := connect()
	defer stop()

	for _, tag := range []string{"red", "new", "red"} {
		must(0, addTag(ctx, kv, tag))
	}
	fmt.Println(strings.Fields(must(kv.Get(ctx, "tags")).Value))
	// Output: [red new]
}

package kvclient_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftkv/kvclient"
)

// addTag adds a line with the tag to the key "tags", unless the key has that line.
func addTag(ctx context.Context, kv *kvclient.KVClient, tag string) error {
	line := strconv.Quote(tag) // one line, whatever the tag contains
	for {
		old, err := kv.Get(ctx, "tags")
		if err != nil || slices.Contains(strings.Split(old.Value, "\n"), line) {
			return err
		}
		_, err = kv.Txn(ctx, []kvclient.Write{
			{Op: kvclient.OpPut, Key: "tags", Value: old.Value + line + "\n", IfVersion: &old.Version},
		})
		if !errors.Is(err, kvclient.ErrConditionFailed) {
			return err
		}
	}
}

// A change that Add cannot express: read, decide, and write only if nothing has changed.
func Example_update() {
	ctx, kv, stop := connect()
	defer stop()

	for _, tag := range []string{"red", "dark blue", "red"} {
		must(0, addTag(ctx, kv, tag))
	}
	fmt.Print(must(kv.Get(ctx, "tags")).Value)
	// Output:
	// "red"
	// "dark blue"
}

package kvclient_test

import (
	"context"
	"fmt"

	"raftkv/api"
	"raftkv/kvclient"
)

// configure changes both settings at once.
func configure(ctx context.Context, kv *kvclient.KVClient, host, port string) error {
	_, err := kv.Txn(ctx, []kvclient.Write{
		{Op: kvclient.OpPut, Key: "cfg/host", Value: host},
		{Op: kvclient.OpPut, Key: "cfg/port", Value: port},
	})
	return err
}

// followSettings calls use with all settings, and again after each change, until ctx ends.
func followSettings(ctx context.Context, kv *kvclient.KVClient, use func([]api.Item)) error {
	for settings, err := range kv.Watch(ctx, kvclient.Watch{Prefix: "cfg/"}) {
		if err != nil {
			return err
		}
		use(settings)
	}
	return nil
}

// A watch sees all of a transaction or nothing of it.
func Example_configuration() {
	ctx, kv, stop := connect()
	defer stop()

	ctx, done := context.WithCancel(ctx)
	defer done()
	_ = followSettings(ctx, kv, func(settings []api.Item) { // returns the error of ctx
		fmt.Println(len(settings), "settings")
		if len(settings) > 0 {
			done()
			return
		}
		must(0, configure(ctx, kv, "db2", "5433"))
	})
	// Output:
	// 0 settings
	// 2 settings
}

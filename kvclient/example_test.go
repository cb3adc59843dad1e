package kvclient_test

import (
	"context"
	"errors"
	"log"
	"net"
	"os"
	"strings"
	"time"

	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
)

// Each recipe of docs/recipes.md has a file example_NAME_test.go, so that the documentation shows its
// functions together with their example. recipes_long_test.go runs the functions under crashes.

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

// The function must ends an example after an error. The recipes themselves return their errors.
func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}

package kvservice_test

import (
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
	"raftkv/raft/server"
)

// countingEngine counts the commands that the service proposes. It embeds *server.Node rather than
// kvservice.Engine, so that the service can still find the node's optional methods.
type countingEngine struct {
	*server.Node
	proposals *atomic.Int64
}

func (e countingEngine) Propose(command []byte, done func(raft.Submitted)) error {
	e.proposals.Add(1)
	return e.Node.Propose(command, done)
}

// This server runs on a wrapper around the usual engine.
func ExampleEngine() {
	dir := must(os.MkdirTemp("", "raftkv-example"))
	defer os.RemoveAll(dir)

	var proposals atomic.Int64
	node := must(kvservice.Start(kvservice.NodeConfig{
		ID:       1,
		Data:     dir,
		HTTPAddr: "127.0.0.1:0",
		RaftAddr: "127.0.0.1:0",
		Members:  map[raft.ServerID]string{1: "127.0.0.1:0"},
		Open: func(config server.NodeConfig, _ *kvservice.KVService) (kvservice.Engine, error) {
			inner, err := server.Open(config)
			if err != nil {
				return nil, err
			}
			return countingEngine{inner, &proposals}, nil
		},
	}))
	defer func() { must(0, node.Stop()) }()

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	client := kvclient.New([]string{node.HTTPAddr()})
	defer client.Close()
	must(client.Put(ctx, "greeting", "hello"))
	fmt.Println("the wrapper has seen proposals:", proposals.Load() > 0)
	// Output: the wrapper has seen proposals: true
}

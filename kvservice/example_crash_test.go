package kvservice_test

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"time"

	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
)

// To crash a leader, call StopNow and then Stop. The other two servers elect a new one.
func ExampleNode_StopNow() {
	members, listeners := map[raft.ServerID]string{}, map[raft.ServerID]net.Listener{}
	for id := raft.ServerID(1); id <= 3; id++ {
		listeners[id] = must(net.Listen("tcp", "127.0.0.1:0"))
		members[id] = listeners[id].Addr().String()
	}
	nodes := map[raft.ServerID]*kvservice.Node{}
	crash := func(id raft.ServerID) {
		nodes[id].StopNow() // on its own, this leaves the node running
		must(0, nodes[id].Stop())
	}
	var endpoints []string
	for id := range members {
		dir := must(os.MkdirTemp("", "raftkv-example"))
		defer os.RemoveAll(dir)
		nodes[id] = must(kvservice.Start(kvservice.NodeConfig{
			ID: id, Data: dir, HTTPAddr: "127.0.0.1:0", RaftListener: listeners[id], Members: members,
			ElectionTimeout: 100 * time.Millisecond,
		}))
		// An idle connection keeps a port reserved after the crash. Without it, the system could give the
		// port to another test, while our client and the other servers are still calling that address.
		for _, address := range []string{nodes[id].HTTPAddr(), members[id]} {
			idle := must(net.Dial("tcp", address))
			defer idle.Close()
		}
		defer crash(id)
		endpoints = append(endpoints, nodes[id].HTTPAddr())
	}
	ctx, kv := context.Background(), kvclient.New(endpoints, kvclient.WithDefaultTimeout(time.Minute))
	defer kv.Close()

	must(kv.Put(ctx, "greeting", "hello"))
	leader := must(kv.Members(ctx)).Leader
	crash(raft.ServerID(leader))
	fmt.Println(must(kv.Get(ctx, "greeting")).Value)
	fmt.Println("new leader:", must(kv.Members(ctx)).Leader != leader)
	// Output:
	// hello
	// new leader: true
}

// must ends the example if there is an error.
func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}

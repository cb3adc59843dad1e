// Serve runs one server of part 1. It prints each change of its role.
//
// Start three servers, each in its own terminal:
//
//	go run ./part1-election/serve 1
//	go run ./part1-election/serve 2
//	go run ./part1-election/serve 3
package main

import (
	"raftkv/internal/node"
	raft "raftkv/part1-election"
)

func main() {
	n := node.Start[raft.ServerID](1)
	server := raft.NewServer(n.ID, n.Listener, n.Peers)
	server.ElectionTimeout = n.ElectionTimeout

	var role node.Changes
	server.Trace = func(s raft.Status, _ raft.Event, _ raft.Effects) {
		role.Printf("%v in term %d", s.State, s.Term)
	}
	server.Serve()
	select {} // until the process is killed
}

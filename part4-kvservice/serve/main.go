// Serve runs one server of part 4. It answers clients over HTTP, and its state is in a file.
//
// Start three servers, each in its own terminal:
//
//	go run ./part4-kvservice/serve 1
//	go run ./part4-kvservice/serve 2
//	go run ./part4-kvservice/serve 3
package main

import (
	"log"

	"raftkv/internal/node"
	raft "raftkv/part3-persistence"
	"raftkv/part4-kvservice/kvservice"
)

func main() {
	n := node.Start[raft.ServerID](4)
	storage := node.NewFileStorage(n, raft.NewMapStorage(), nil)
	commitChan := make(chan raft.CommitEntry)
	server, err := raft.NewServer(n.ID, n.Listener, n.Peers, storage, commitChan)
	node.Check(err)
	server.ElectionTimeout = n.ElectionTimeout

	var role node.Changes
	server.Trace = func(s raft.Status, _ raft.Event, _ raft.Effects) {
		role.Printf("%v in term %d", s.State, s.Term)
	}
	server.Serve()

	service := kvservice.New(n.ID, server, commitChan)
	service.Log = node.Logf
	service.ServeHTTP(n.HTTPListener)

	log.Print("type ", node.Requests)
	node.ReadLines(n.Request)
}

// Serve runs one server of part 7. It answers clients over HTTP. A get adds no entry to the log.
//
// Start three servers, each in its own terminal:
//
//	go run ./part7-reads/serve 1
//	go run ./part7-reads/serve 2
//	go run ./part7-reads/serve 3
package main

import (
	"log"

	"raftkv/internal/node"
	raft "raftkv/part7-reads"
	"raftkv/part7-reads/kvservice"
)

func main() {
	n := node.Start[raft.ServerID](7)
	storage := node.NewFileStorage(n, raft.NewMapStorage(), func(s raft.Save) bool { return s.Snapshot.Index != 0 })
	commitChan := make(chan raft.CommitEntry)
	server, err := raft.NewServer(n.ID, n.Listener, n.Peers, storage, commitChan)
	node.Check(err)
	server.ElectionTimeout = n.ElectionTimeout

	var role node.Changes
	var progress node.Progress[raft.Index]
	progress.Print(server.Status().CommitIndex, server.Status().SnapshotIndex)
	server.Trace = func(s raft.Status, _ raft.Event, _ raft.Effects) {
		role.Printf("%v in term %d", s.State, s.Term)
		progress.Print(s.CommitIndex, s.SnapshotIndex)
	}
	server.Serve()

	service := kvservice.New(n.ID, server, commitChan)
	service.Log = node.Logf
	service.SnapshotEvery = 5
	service.ServeHTTP(n.HTTPListener)

	log.Print("type ", node.Requests)
	node.ReadLines(n.Request)
}

// Serve runs one server of part 3. It submits each line that you type as a command, and
// prints the committed entries. Its state is in a file, so you can kill it and start it again.
//
// Start three servers, each in its own terminal:
//
//	go run ./part3-persistence/serve 1
//	go run ./part3-persistence/serve 2
//	go run ./part3-persistence/serve 3
package main

import (
	"log"

	"raftkv/internal/node"
	raft "raftkv/part3-persistence"
)

func main() {
	n := node.Start[raft.ServerID](3)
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

	log.Print("type a line to submit it as a command")
	go node.ReadLines(func(line string) error {
		index, term, err := server.Submit([]byte(line))
		if err == nil {
			log.Printf("submitted entry %d, term %d", index, term)
		}
		return err
	})
	for entry := range commitChan {
		log.Printf("committed entry %d, term %d: %q", entry.Index, entry.Term, entry.Command)
	}
}

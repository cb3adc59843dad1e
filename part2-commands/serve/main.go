// Serve runs one server of part 2. It submits each line that you type as a command, and
// prints the committed entries. It saves nothing.
//
// Start three servers, each in its own terminal:
//
//	go run ./part2-commands/serve 1
//	go run ./part2-commands/serve 2
//	go run ./part2-commands/serve 3
package main

import (
	"log"

	"raftkv/internal/node"
	raft "raftkv/part2-commands"
)

func main() {
	n := node.Start[raft.ServerID](2)
	commitChan := make(chan raft.CommitEntry)
	server := raft.NewServer(n.ID, n.Listener, n.Peers, commitChan)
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

// Serve runs one server of part 8. The servers 1, 2 and 3 are the first voters. To add
// server 4, start it too, and type "voters 1 2 3 4" into the terminal of the leader.
//
// Start three servers, each in its own terminal:
//
//	go run ./part8-membership/serve 1
//	go run ./part8-membership/serve 2
//	go run ./part8-membership/serve 3
package main

import (
	"fmt"
	"log"
	"strconv"
	"strings"

	"raftkv/internal/node"
	raft "raftkv/part8-membership"
	"raftkv/part8-membership/kvservice"
)

func main() {
	n := node.Start[raft.ServerID](8)
	storage := node.NewFileStorage(n, raft.NewMapStorage(), func(s raft.Save) bool { return s.Snapshot.Index != 0 })
	commitChan := make(chan raft.CommitEntry)
	founders := []raft.ServerID{1, 2, 3}
	server, err := raft.NewServer(n.ID, n.Listener, n.Peers, founders, storage, commitChan)
	node.Check(err)
	server.ElectionTimeout = n.ElectionTimeout

	var role, voters node.Changes
	server.Trace = func(s raft.Status, _ raft.Event, _ raft.Effects) {
		role.Printf("%v in term %d", s.State, s.Term)
		voters.Printf("%s", describeVoters(s))
	}
	server.Serve()

	service := kvservice.New(n.ID, server, commitChan)
	service.Log = node.Logf
	service.SnapshotEvery = 5
	service.ServeHTTP(n.HTTPListener)

	log.Print("type ", node.Requests)
	log.Print("to add or remove servers, type all new voters, such as: voters 1 2 3 4")
	node.ReadLines(func(line string) error {
		if words := strings.Fields(line); words[0] == "voters" {
			return changeVoters(server, words[1:])
		}
		return n.Request(line)
	})
}

// changeVoters begins a membership change. It does not wait for the end.
func changeVoters(server *raft.Server, words []string) error {
	var voters []raft.ServerID
	for _, word := range words {
		id, err := strconv.ParseUint(word, 10, 64)
		if err != nil {
			return fmt.Errorf("invalid server id %q; type numbers, such as: voters 1 2 3 4", word)
		}
		voters = append(voters, raft.ServerID(id))
	}
	return server.ChangeConfiguration(voters...)
}

// describeVoters says which step of a membership change the server has reached.
func describeVoters(s raft.Status) string {
	c := s.Configuration
	switch {
	case len(s.NextVoters) > 0:
		return fmt.Sprintf("voters %v, waiting for the new servers in %v to catch up", c.Voters, s.NextVoters)
	case len(c.OldVoters) > 0:
		return fmt.Sprintf("voters %v and %v, joint", c.OldVoters, c.Voters)
	case s.ConfigurationIndex > s.CommitIndex:
		return fmt.Sprintf("voters %v, not yet committed", c.Voters)
	}
	return fmt.Sprintf("voters %v", c.Voters)
}

// Package raftwire runs a student's part 6, 7 or 8 as a program. The checks give a single server
// events that no cluster gives it, and look at effects that no cluster sees. Parts 2 and 3 use
// only [GuardSent].
//
// There are three types here: a [Part] says how to start a server, and gets a [Start] for that.
// The server reports each [Output].
package raftwire

import (
	"encoding/json"
	"os"
	"strconv"

	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// Service is the argument that makes the program run the key/value service, too. Its other
// arguments are the first voters of the cluster. Without them, all servers vote.
const Service = "service"

// Overlap is the argument that makes the program of part 7 run only its service. It answers a line
// of input with true if a get can run while the service applies an entry.
const Overlap = "overlap"

// Output is a snapshot that the server has delivered, or its answer to a read.
type Output struct {
	Read    uint64 `json:",omitempty"` // the ID of the read; 0 for a snapshot
	Refused bool   `json:",omitempty"` // the read has an error
	Leader  *int   `json:",omitempty"` // the server that the error names; nil if it is not a NotLeaderError
	Index   int
	Term    int `json:",omitempty"` // of the snapshot
}

// Start is what the arguments of the program ask for.
type Start[ID ~uint64] struct {
	Service  bool
	Founders []ID
	Report   func(Output)
}

// Part is one part. E is its type Event.
type Part[ID ~uint64, D, E any] struct {
	Format program.Format[D]
	Events []E // what [program.Node.Input] can send; the node's Receive must take them
	Start  func(id ID, peers []ID, disk *D, s Start[ID]) (rafttest.Node, rafttest.Effects)
}

// Serve runs one server. It returns at the end of the input.
func (p Part[ID, D, E]) Serve() {
	var node rafttest.Node
	var output []json.RawMessage
	s := Start[ID]{Report: func(o Output) {
		data, _ := json.Marshal(o) // numbers
		output = append(output, data)
	}}
	for _, arg := range os.Args[1:] {
		if id, err := strconv.ParseUint(arg, 10, 64); err == nil {
			s.Founders = append(s.Founders, ID(id))
		}
		s.Service = s.Service || arg == Service
	}
	p.Format.Input = func(data json.RawMessage) rafttest.Effects {
		event, err := program.DecodeBody(data, p.Events)
		if err != nil {
			panic(err)
		}
		return node.Receive(event)
	}
	p.Format.Output = func() []json.RawMessage {
		taken := output
		output = nil
		return taken
	}
	program.Serve(func(id ID, peers []ID, disk *D) (_ rafttest.Node, effects rafttest.Effects) {
		node, effects = p.Start(id, peers, disk, s)
		return node, effects
	}, GuardSent(p.Format))
}

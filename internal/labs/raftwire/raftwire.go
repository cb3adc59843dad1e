// Package raftwire runs a student's part 6, 7 or 8 as a program that the checks control. It extends
// package program with what a check of a single server needs: extra events as input, such as Compact and
// Read, and delivered snapshots and read results as output. Parts 1 to 3 use only [Serve].
//
// A [Part] says how to start a server. The function Part.Start receives a value of type [Start], which has
// the program's arguments and a function that sends each [Output] to the check.
package raftwire

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"

	"raftkv/internal/labs/fields"
	"raftkv/internal/parttest"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// Service is the argument that makes the program run the key/value service on top of Raft. Numeric
// arguments are the IDs of the cluster's first voters. Without them, all servers are voters.
const Service = "service"

// Overlap is the argument that makes the program of part 7 test the locking of its service, without Raft.
// The program answers each line of input with true if a get can run while the service applies an entry,
// which is a bug.
const Overlap = "overlap"

// PrintLog is the argument that makes the program print what its service logs with kvlog.
const PrintLog = "print-log"

// FollowLog is [parttest.FollowLog] for a lab's program, which prints the lines only if it has the argument [PrintLog].
func FollowLog(node any) {
	var write func(string)
	if slices.Contains(os.Args[1:], PrintLog) {
		write = func(line string) { fmt.Fprintln(os.Stderr, line) }
	}
	parttest.FollowLog(node, write)
}

// Output is a snapshot that the server has delivered, its answer to a read, or its refusal of a change.
type Output struct {
	Change  bool   `json:",omitempty"` // the server has refused to change the voters
	Read    uint64 `json:",omitempty"` // the ID of the read; 0 for a snapshot
	Refused bool   `json:",omitempty"` // the read has an error
	Leader  *int   `json:",omitempty"` // the server that the error names; nil if it is not a NotLeaderError
	// The read index, or the index of the snapshot's last entry.
	Index int
	Term  int `json:",omitempty"` // the term of the snapshot's last entry
}

// Start holds the program's parsed arguments, and the function that sends an Output to the check.
type Start[ID ~uint64] struct {
	Service  bool
	Founders []ID
	Report   func(Output)
}

// Part describes one part of the course. ID is its type ServerID, D is its storage, and E is its type
// Event.
type Part[ID ~uint64, D, E any] struct {
	Format program.Format[D]
	Events []E // the types of event that [program.Node.Input] can send; the node's Receive must accept them
	Start  func(id ID, peers []ID, disk *D, s Start[ID]) (rafttest.Node, rafttest.Effects)
}

// Serve runs one server. It returns at the end of the input.
func (p Part[ID, D, E]) Serve() {
	var node rafttest.Node
	var output []json.RawMessage
	s := Start[ID]{Report: func(o Output) {
		data, _ := json.Marshal(o) // cannot fail: o has only numbers and booleans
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
	Serve(func(id ID, peers []ID, disk *D) (_ rafttest.Node, effects rafttest.Effects) {
		node, effects = p.Start(id, peers, disk, s)
		return node, effects
	}, p.Format)
}

// Serve is [program.Serve] for a lab: it also obeys the arguments [KeepSent], [SlowDisk], [PrintLog] and [fields.Argument].
func Serve[ID ~uint64, D any, N rafttest.Node](start rafttest.Start[ID, D, N], f program.Format[D]) {
	f.Fields = fields.Report
	program.Serve(func(id ID, peers []ID, disk *D) (node rafttest.Node, effects rafttest.Effects) {
		node, effects = start(id, peers, disk)
		FollowLog(node)
		if slices.Contains(os.Args[1:], SlowDisk) {
			node = slowDisk{node.(rafttest.LogNode)}
		}
		return node, effects
	}, GuardSent(f))
}

// Silently runs f and drops what it prints with package fmt.
func Silently(f func()) {
	defer func(out *os.File) { os.Stdout = out }(os.Stdout)
	os.Stdout = nil
	f()
}

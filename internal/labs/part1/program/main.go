// Command program is a student's part 1 as a program that raftlab tests.
package main

import (
	"raftkv/internal/labs/raftwire"
	raft "raftkv/part1-election"
	"raftkv/rafttest/part1"
	"raftkv/rafttest/program"
)

func main() {
	raftwire.LimitStack()
	raftwire.Serve(part1.NewNode, program.FormatOf[struct{}](
		[]raft.Body{raft.RequestVoteArgs{}, raft.RequestVoteReply{}, raft.AppendEntriesArgs{}, raft.AppendEntriesReply{}},
		func(m raft.Message) raft.Body { return m.Body },
		func(from, to int, body raft.Body) raft.Message {
			return raft.Message{From: raft.ServerID(from), To: raft.ServerID(to), Body: body}
		},
	))
}

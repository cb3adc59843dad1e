// Command program is a student's part 2 as a program that raftlab tests.
package main

import (
	"raftkv/internal/labs/raftwire"
	raft "raftkv/part2-commands"
	"raftkv/rafttest/part2"
	"raftkv/rafttest/program"
)

func main() {
	raftwire.LimitStack()
	format := program.FormatOf[struct{}](
		[]raft.Body{raft.RequestVoteArgs{}, raft.RequestVoteReply{}, raft.AppendEntriesArgs{}, raft.AppendEntriesReply{}},
		func(m raft.Message) raft.Body { return m.Body },
		func(from, to int, body raft.Body) raft.Message {
			return raft.Message{From: raft.ServerID(from), To: raft.ServerID(to), Body: body}
		},
	)
	if raftwire.ServeSearch(format, newAdapter) {
		return
	}
	raftwire.Serve(part2.NewNode, format)
}

// Command program is a student's part 3 as a program that raftlab tests.
package main

import (
	"encoding/json"

	"raftkv/internal/labs/raftwire"
	raft "raftkv/part3-persistence"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/program"
)

func main() {
	raftwire.LimitStack()
	format := program.FormatOf[raft.MapStorage](
		[]raft.Body{raft.RequestVoteArgs{}, raft.RequestVoteReply{}, raft.AppendEntriesArgs{}, raft.AppendEntriesReply{}},
		func(m raft.Message) raft.Body { return m.Body },
		func(from, to int, body raft.Body) raft.Message {
			return raft.Message{From: raft.ServerID(from), To: raft.ServerID(to), Body: body}
		},
	)
	format.Load = func(disk *raft.MapStorage, data json.RawMessage) {
		var p raft.PersistentState
		if err := json.Unmarshal(data, &p); err != nil {
			panic(err)
		}
		disk.Save(raft.Save{CurrentTerm: p.CurrentTerm, VotedFor: p.VotedFor, FirstIndex: 1, Entries: p.Entries})
	}
	format.Save = func(disk *raft.MapStorage) any {
		p, _ := disk.Load() // never fails
		return p
	}
	if raftwire.ServeSearch(format, newAdapter) {
		return
	}
	raftwire.Serve(part3.NewNode, format)
}

// Command program is a student's part 4 as a program that raftlab tests.
package main

import (
	"raftkv/internal/labs/kvwire"
	"raftkv/internal/labs/raftwire"
	raft "raftkv/part3-persistence"
	"raftkv/part4-kvservice/kvservice"
)

func main() {
	raftwire.LimitStack()
	kvwire.Serve(func(id raft.ServerID, log *kvwire.Log) kvservice.Virtual { return kvservice.NewVirtual(id, log) })
}

package main

import (
	"os"
	"slices"

	"raftkv/internal/labs/kvwire"
	part3 "raftkv/part3-persistence"
	raft "raftkv/part6-snapshots"
	"raftkv/part6-snapshots/kvservice"
)

// serveAlone runs the service without Raft, for the checks of labs 4 and 5. It returns false at once if
// the program's arguments do not ask for that.
func serveAlone() bool {
	if !slices.Contains(os.Args[1:], kvwire.Alone) {
		return false
	}
	kvwire.Serve(func(id part3.ServerID, log *kvwire.Log) alone {
		return alone{kvservice.NewVirtual(raft.ServerID(id), checkLog{log}, 5)}
	})
	return true
}

// alone and checkLog translate between the types of part 3, which kvwire uses, and those of this part.
type (
	alone    struct{ kvservice.Virtual }
	checkLog struct{ *kvwire.Log }
)

func (a alone) Apply(e part3.CommitEntry) {
	a.Virtual.Apply(raft.CommitEntry{Index: raft.Index(e.Index), Term: raft.Term(e.Term), Kind: raft.EntryKind(e.Kind), Command: e.Command})
}

func (l checkLog) Submit(command []byte) (raft.Index, raft.Term, error) {
	index, term, err := l.Log.Submit(command)
	return raft.Index(index), raft.Term(term), err
}

func (l checkLog) Compact(index raft.Index, data []byte) { l.TakeSnapshot(part3.Index(index), data) }

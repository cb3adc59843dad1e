package part8

import (
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// ConfigurationAt returns the configuration in the log entry at an index. ok is false if the log
// has no configuration entry at that index.
func (n Node) ConfigurationAt(index int) (c rafttest.Configuration, ok bool) {
	e, _ := n.cm.Entry(raft.Index(index))
	c = rafttest.Configuration{Index: index, Voters: convert[int](e.Configuration.Voters), OldVoters: convert[int](e.Configuration.OldVoters)}
	return c, e.Kind == raft.EntryConfiguration
}

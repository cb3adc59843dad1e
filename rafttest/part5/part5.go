// Package part5 runs the key/value service of part 5 in package rafttest.
package part5

import (
	"raftkv/internal/parttest"
	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/api"
	"raftkv/part5-dedup/kvservice"
	"raftkv/rafttest"
	"raftkv/rafttest/part3"
)

// Service is one server: part 5's service and part 3's algorithm under it.
type Service struct {
	part3.Node
	entrySource
	logSource
	link *link
	kvs  kvservice.Virtual
}

type (
	entrySource = parttest.EntrySource[Service]
	logSource   = parttest.LogSource
)

// link is the service's Raft, and also receives the lines that it logs.
type link struct {
	part3.Submitter
	parttest.ServiceLog
}

// NewService starts a server: rafttest.NewKV(t, 3, part5.NewService).
func NewService(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (Service, rafttest.Effects) {
	node, effects := part3.NewNode(id, peerIDs, disk)
	l := &link{Node: node}
	return Service{node, parttest.NewEntrySource(Service.entries), l.Source(), l, kvservice.NewVirtual(id, l)}, effects
}

func (s Service) entries() parttest.EntryAt { return parttest.EntriesOf(s.Node) }

func (s Service) Call(r rafttest.Request) (func() (rafttest.Answer, bool), rafttest.Effects) {
	identity := api.Identity{ClientID: int64(r.ClientID), RequestID: int64(r.RequestID)}
	answer := s.kvs.Start(kvservice.Command{Identity: identity, Kind: kvservice.CommandKind(r.Op), Key: r.Key, CompareValue: r.Compare, Value: r.Value})
	return func() (rafttest.Answer, bool) {
		status, result, ok := answer()
		return rafttest.Answer{Result: rafttest.Result(status), Value: result.ResultValue, Found: result.ResultFound}, ok
	}, s.link.Take()
}

func (s Service) Apply(e rafttest.Entry)  { s.kvs.Apply(part3.CommitEntry(e)) }
func (s Service) Data() map[string]string { return s.kvs.Data() }

// LastRequestIDs returns, for each client, the highest RequestID that was carried out.
func (s Service) LastRequestIDs() map[int64]int64 { return s.kvs.LastRequestIDs() }

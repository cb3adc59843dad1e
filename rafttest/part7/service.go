package part7

import (
	"raftkv/internal/parttest"
	"raftkv/part5-dedup/api"
	raft "raftkv/part7-reads"
	"raftkv/part7-reads/kvservice"
	"raftkv/rafttest"
)

// Service is one server: the service and the algorithm under it.
type Service struct {
	Node
	logSource
	link *link
}

type logSource = parttest.LogSource

// link connects a key/value service to its Node. The service uses link as its Raft, and the Node
// uses link as its state machine. The service calls its Raft in the middle of a request, so link
// keeps the effects of that call until Service.Call can return them.
type link struct {
	parttest.ServiceLog
	node     Node
	kvs      kvservice.Virtual
	out      rafttest.Effects // the effects of the service's latest request
	snapshot raft.Compact     // the service's latest snapshot
}

// NewService starts a server: rafttest.NewKV(t, 3, part7.NewService). It takes a snapshot
// after every five entries.
func NewService(id raft.ServerID, peerIDs []raft.ServerID, disk *raft.MapStorage) (Service, rafttest.Effects) {
	l := &link{}
	l.kvs = kvservice.NewVirtual(id, l, snapshotEvery)
	node, effects := start(id, peerIDs, disk, l)
	l.node = node
	return Service{node, l.Source(), l}, effects
}

func (l *link) Submit(command []byte) (raft.Index, raft.Term, error) {
	out := l.node.cm.Step(raft.Submit{Command: command})
	l.out = l.node.effects(out)
	return out.Submitted.Index, out.Submitted.Term, out.Submitted.Err
}

func (l *link) ReadIndex() (answer <-chan raft.ReadResult) {
	answer, l.out = l.node.read()
	return answer
}

func (l *link) Compact(index raft.Index, data []byte) {
	l.snapshot = raft.Compact{Index: index, Data: data}
}

func (l *link) due(raft.Status) raft.Compact      { return l.snapshot }
func (l *link) restore(snapshot raft.CommitEntry) { l.kvs.Apply(snapshot) }

func (s Service) Compact() rafttest.Effects {
	effects := s.Node.Compact()
	s.link.snapshot = raft.Compact{}
	return effects
}

func (s Service) Call(r rafttest.Request) (func() (rafttest.Answer, bool), rafttest.Effects) {
	identity := api.Identity{ClientID: int64(r.ClientID), RequestID: int64(r.RequestID)}
	s.link.out = rafttest.Effects{}
	answer := s.link.kvs.Start(kvservice.Command{Identity: identity, Kind: kvservice.CommandKind(r.Op), Key: r.Key, CompareValue: r.Compare, Value: r.Value})
	return func() (rafttest.Answer, bool) {
		status, result, ok := answer()
		return rafttest.Answer{Result: rafttest.Result(status), Value: result.ResultValue, Found: result.ResultFound}, ok
	}, s.link.out
}

func (s Service) Apply(e rafttest.Entry) {
	entry := raft.CommitEntry{Index: raft.Index(e.Index), Term: raft.Term(e.Term), Command: e.Command}
	if e.Command == nil {
		entry.Kind = raft.EntryEmpty
	}
	s.link.kvs.Apply(entry)
}

func (s Service) Data() map[string]string { return s.link.kvs.Data() }

// LastRequestIDs returns, for each client, the highest RequestID that was carried out.
func (s Service) LastRequestIDs() map[int64]int64 { return s.link.kvs.LastRequestIDs() }

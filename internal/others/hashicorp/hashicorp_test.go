// Package hashicorp tests github.com/hashicorp/raft. It has goroutines and a clock.
package hashicorp

import (
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/rafttest"
	"raftkv/rafttest/bubble"
)

func TestConformance(t *testing.T) { rafttest.Conformance(t, bubble.Start(newServer)) }

type disk struct{ *raft.InmemStore }

// server is a Raft server. It is also its raft.Transport.
type server struct {
	*bubble.Server
	raft  *raft.Raft
	store *raft.InmemStore
	rpcs  chan raft.RPC
}

func newServer(b *bubble.Server, d *disk) *server {
	c := raft.DefaultConfig()
	c.LocalID, c.Logger = raft.ServerID(name(b.ID)), hclog.NewNullLogger()
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = 500*time.Millisecond, 500*time.Millisecond, 400*time.Millisecond
	snapshots := raft.NewInmemSnapshotStore()
	s := &server{Server: b, rpcs: make(chan raft.RPC)}
	if d.InmemStore == nil {
		d.InmemStore = raft.NewInmemStore()
		var members raft.Configuration
		for _, id := range append([]int{b.ID}, b.Peers...) {
			members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(name(id)), Address: name(id)})
		}
		must(raft.BootstrapCluster(c, d, d, snapshots, s, members))
	} else {
		d.InmemStore = restored(d.InmemStore)
	}
	s.store = d.InmemStore
	var err error
	s.raft, err = raft.NewRaft(c, &raft.MockFSM{}, s.store, s.store, snapshots, s)
	must(err)
	go s.apply()
	return s
}

func name(id int) raft.ServerAddress { return raft.ServerAddress(strconv.Itoa(id)) }

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// apply reports what was applied, also the entries that the state machine never sees.
func (s *server) apply() {
	for done := uint64(0); s.raft.State() != raft.Shutdown; <-time.After(rafttest.Tick) {
		for ; done < s.raft.AppliedIndex(); done++ {
			s.Apply(s.entry(done + 1))
		}
	}
}

func (s *server) entry(index uint64) rafttest.Entry {
	var l raft.Log
	must(s.store.GetLog(index, &l))
	if l.Type != raft.LogCommand {
		l.Data = nil
	}
	return rafttest.At(l.Index, l.Term, l.Data)
}

func (s *server) Submit(command []byte) (index, term int) {
	future := s.raft.Apply(command, 0)
	synctest.Wait() // until the command is in the log, or refused
	if index := future.Index(); index > 0 {
		return int(index), s.entry(index).Term
	}
	return 0, 0
}

func (s *server) Log() (log []rafttest.Entry) {
	last, err := s.store.LastIndex()
	must(err)
	for i := uint64(1); i <= last; i++ {
		log = append(log, s.entry(i))
	}
	return log
}

func (s *server) Status() rafttest.Status {
	now := rafttest.Status{
		State: strings.ToLower(s.raft.State().String()), Term: int(s.raft.CurrentTerm()), CommitIndex: int(s.raft.CommitIndex()),
	}
	if term, _ := s.store.GetUint64([]byte("LastVoteTerm")); int(term) == now.Term { // an error means no vote
		candidate, _ := s.store.Get([]byte("LastVoteCand"))
		now.VotedFor, _ = strconv.Atoi(string(candidate))
	}
	return now
}

func (s *server) Stop() { must(s.raft.Shutdown().Error()) }

// Answer gives a request to the server, and waits for its answer.
func (s *server) Answer(_ int, request any) any {
	answers := make(chan raft.RPCResponse, 1)
	select {
	case s.rpcs <- raft.RPC{Command: request, RespChan: answers}:
	case <-time.After(time.Second):
		return nil
	}
	select {
	case a := <-answers:
		if a.Error != nil {
			return nil
		}
		return a.Response
	case <-time.After(time.Second):
		return nil
	}
}

// The rest is raft.Transport.

// call sends a request and copies the reply to where the caller wants it.
func call[T any](s *server, to raft.ServerAddress, request any, reply *T) error {
	id, err := strconv.Atoi(string(to))
	must(err)
	got, err := s.Call(id, request, 200*time.Millisecond)
	if err == nil {
		*reply = *got.(*T)
	}
	return err
}

func (s *server) AppendEntries(_ raft.ServerID, to raft.ServerAddress, a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	return call(s, to, a, r)
}

func (s *server) RequestVote(_ raft.ServerID, to raft.ServerAddress, a *raft.RequestVoteRequest, r *raft.RequestVoteResponse) error {
	return call(s, to, a, r)
}

func (s *server) RequestPreVote(_ raft.ServerID, to raft.ServerAddress, a *raft.RequestPreVoteRequest, r *raft.RequestPreVoteResponse) error {
	return call(s, to, a, r)
}

func (s *server) TimeoutNow(_ raft.ServerID, to raft.ServerAddress, a *raft.TimeoutNowRequest, r *raft.TimeoutNowResponse) error {
	return call(s, to, a, r)
}

func (s *server) InstallSnapshot(raft.ServerID, raft.ServerAddress, *raft.InstallSnapshotRequest, *raft.InstallSnapshotResponse, io.Reader) error {
	return errors.New("the tests are too short for a snapshot")
}

func (s *server) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (s *server) Consumer() <-chan raft.RPC                               { return s.rpcs }
func (s *server) LocalAddr() raft.ServerAddress                           { return name(s.ID) }
func (s *server) EncodePeer(_ raft.ServerID, a raft.ServerAddress) []byte { return []byte(a) }
func (s *server) DecodePeer(b []byte) raft.ServerAddress                  { return raft.ServerAddress(b) }
func (s *server) SetHeartbeatHandler(func(raft.RPC))                      {}

// restored returns a copy of what is on the disk.
func restored(old *raft.InmemStore) *raft.InmemStore {
	store := raft.NewInmemStore()
	last, err := old.LastIndex()
	must(err)
	for i := uint64(1); i <= last; i++ {
		var l raft.Log
		must(old.GetLog(i, &l))
		must(store.StoreLog(&l))
	}
	for _, key := range []string{"CurrentTerm", "LastVoteTerm"} {
		if value, err := old.GetUint64([]byte(key)); err == nil {
			must(store.SetUint64([]byte(key), value))
		}
	}
	if candidate, err := old.Get([]byte("LastVoteCand")); err == nil {
		must(store.Set([]byte("LastVoteCand"), candidate))
	}
	return store
}

package raft_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/fortytw2/leaktest"
	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest/rig"
	"raftkv/part5-dedup/kvclient"
	raft "raftkv/part8-membership"
	"raftkv/part8-membership/kvservice"
)

// system is a cluster of real servers, with TCP for Raft and HTTP for the clients.
// Servers 1 to 3 are the founders.
type system struct {
	t       *testing.T
	rafts   map[raft.ServerID]string // addresses of Raft
	https   map[raft.ServerID]string // addresses of the services
	storage map[raft.ServerID]*raft.MapStorage
	running map[raft.ServerID]server
}

type server struct {
	rs  *raft.Server
	kvs *kvservice.KVService
}

func newSystem(t *testing.T, n int) *system {
	t.Cleanup(leaktest.Check(t)) // after all servers are shut down
	s := &system{
		t, map[raft.ServerID]string{}, map[raft.ServerID]string{},
		map[raft.ServerID]*raft.MapStorage{}, map[raft.ServerID]server{},
	}
	listeners := map[raft.ServerID]net.Listener{}
	for id := raft.ServerID(1); int(id) <= n; id++ {
		listeners[id] = rig.Listen(t)
		s.rafts[id], s.storage[id] = listeners[id].Addr().String(), raft.NewMapStorage()
	}
	for id, listener := range listeners {
		http := rig.Listen(t)
		s.https[id] = http.Addr().String()
		s.start(id, listener, http)
	}
	t.Cleanup(func() {
		for id := range s.running {
			s.crash(id)
		}
	})
	return s
}

// start starts a server with its storage: first Raft, then the service.
func (s *system) start(id raft.ServerID, listener, http net.Listener) {
	peers := map[raft.ServerID]string{}
	for peerID, addr := range s.rafts {
		if peerID != id {
			peers[peerID] = addr
		}
	}
	commitChan := make(chan raft.CommitEntry)
	rs, err := raft.NewServer(id, listener, peers, []raft.ServerID{1, 2, 3}, s.storage[id], commitChan)
	require.NoError(s.t, err)
	rs.ElectionTimeout = 50 * time.Millisecond
	kvs := kvservice.New(id, rs, commitChan)
	kvs.SnapshotEvery = 5
	rs.Serve()
	kvs.ServeHTTP(http)
	s.running[id] = server{rs, kvs}
}

// crash stops a server. Only its storage survives.
func (s *system) crash(id raft.ServerID) {
	s.running[id].kvs.Shutdown()
	require.NoError(s.t, s.running[id].rs.Shutdown())
	delete(s.running, id)
}

func (s *system) restart(id raft.ServerID) {
	s.start(id, s.listen(s.rafts[id]), s.listen(s.https[id]))
}

// listen opens a port. It waits if a crashed server has just used the port.
func (s *system) listen(addr string) (listener net.Listener) {
	require.Eventually(s.t, func() bool {
		l, err := net.Listen("tcp", addr)
		if err == nil {
			listener = l
		}
		return err == nil
	}, 10*time.Second, time.Millisecond, "timed out waiting for the address %s to become free", addr)
	return listener
}

// client returns a client with its own connections.
func (s *system) client() *kvclient.KVClient {
	var addrs []string
	for _, addr := range s.https {
		addrs = append(addrs, addr)
	}
	c := kvclient.New(addrs)
	transport := &http.Transport{}
	s.t.Cleanup(transport.CloseIdleConnections)
	c.HTTPClient = &http.Client{Transport: transport}
	return c
}

// leader waits for a leader and returns its id.
func (s *system) leader() (leader raft.ServerID) {
	require.Eventually(s.t, func() bool {
		for id, server := range s.running {
			if server.rs.IsLeader() {
				leader = id
			}
		}
		return leader != raft.None
	}, 10*time.Second, time.Millisecond, "timed out waiting for the servers to elect a leader")
	return leader
}

// The cluster moves to two new servers. They have all data when the founders are gone.
func TestSystemClusterMoves(t *testing.T) {
	s := newSystem(t, 5)
	c := s.client()
	for i := range 12 {
		_, _, err := c.Append(inTime(t), "x", fmt.Sprintf("%x", i))
		requireDone(t, err)
	}
	require.ErrorContains(t, s.running[s.leader()].rs.ChangeConfiguration(4, 6), "server 6 has no address")
	require.Eventually(t, func() bool {
		for id, server := range s.running {
			if now := server.rs.Status(); id >= 4 && now.State == raft.Leader && len(now.Configuration.OldVoters) == 0 {
				return true
			}
			_ = server.rs.ChangeConfiguration(4, 5) // only a leader that is ready takes it
		}
		return false
	}, 10*time.Second, 5*time.Millisecond, "timed out waiting for server 4 or 5 to lead the new configuration")
	for id := raft.ServerID(1); id <= 3; id++ {
		s.crash(id)
	}
	s.crash(4)
	s.restart(4) // it finds the configuration on its disk
	requireValue(t, c, "x", "0123456789ab")
}

// inTime is the context of one call. Without a deadline, a client would retry for ever.
func inTime(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// requireDone checks that a call was carried out. If an answer got lost on the
// way, the client knows that and no more.
func requireDone(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, kvclient.ErrDuplicate) {
		require.NoError(t, err, "a write must succeed while a majority is running")
	}
}

func requireValue(t *testing.T, c *kvclient.KVClient, key, value string) {
	t.Helper()
	got, found, err := c.Get(inTime(t), key)
	require.NoError(t, err, "a get must succeed while a majority is running")
	require.Equal(t, value != "", found, "a get must report whether %q has a value", key)
	require.Equal(t, value, got, "a get must return the latest value of %q", key)
}

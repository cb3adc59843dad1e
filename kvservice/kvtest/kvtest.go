// Package kvtest runs a cluster of the store inside your test. The test can crash servers and
// cut connections while your program works. The servers have real sockets, files and
// goroutines, and use the real time.
//
// There is one type here: [Cluster], which [Start] returns.
package kvtest

import (
	"context"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
)

// Cluster is three servers. Only one goroutine can use it at a time. All its methods end
// the test if something does not work.
type Cluster struct {
	t       testing.TB
	dir     string
	members map[raft.ServerID]string
	servers map[raft.ServerID]*server
	client  *kvclient.KVClient // for its own questions
}

type server struct {
	http, raft *port
	node       *kvservice.Node // nil while the server is down
	cut        bool
}

// Start starts three servers with empty files. They stop when the test ends.
func Start(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{t, t.TempDir(), map[raft.ServerID]string{}, map[raft.ServerID]*server{}, nil}
	for id := raft.ServerID(1); id <= 3; id++ {
		c.servers[id] = &server{http: newPort(t), raft: newPort(t)}
		c.members[id] = c.servers[id].raft.Addr().String()
	}
	t.Cleanup(func() {
		for id := range c.servers {
			c.Crash(id)
		}
	})
	for id := range c.servers {
		c.Restart(id)
	}
	c.client = c.Client()
	return c
}

// Addrs returns the addresses of the servers for clients, as host:port. They stay the
// same when a server restarts.
func (c *Cluster) Addrs() (addrs []string) {
	for id := raft.ServerID(1); int(id) <= len(c.servers); id++ {
		addrs = append(addrs, c.servers[id].http.Addr().String())
	}
	return addrs
}

// Client returns a new client of the cluster. It is closed when the test ends.
func (c *Cluster) Client() *kvclient.KVClient {
	client := kvclient.New(c.Addrs())
	c.t.Cleanup(func() { client.Close() })
	return client
}

// Leader waits for a leader that is not cut off, and returns its id.
func (c *Cluster) Leader() raft.ServerID {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for tick := time.NewTicker(5 * time.Millisecond); ; {
		for id, s := range c.servers {
			if s.node == nil || s.cut {
				continue
			}
			if status, err := c.client.Status(ctx, s.node.HTTPAddr()); err == nil && status.Role == "leader" {
				tick.Stop()
				return id
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			c.t.Fatal("kvtest: no leader within 20 s; a majority of the servers must run and not be cut off")
		}
	}
}

// CrashLeader waits for a leader, crashes it and returns its id.
func (c *Cluster) CrashLeader() raft.ServerID {
	c.t.Helper()
	id := c.Leader()
	c.Crash(id)
	return id
}

// Crash stops a server at once. It tells neither the clients nor the other servers. Only
// its files survive. If the server is down, Crash does nothing.
func (c *Cluster) Crash(id raft.ServerID) {
	c.t.Helper()
	s := c.servers[id]
	if s.node == nil {
		return
	}
	s.node.StopNow()
	if err := s.node.Stop(); err != nil {
		c.t.Errorf("kvtest: server %d has failed: %v", id, err)
	}
	s.node = nil
	s.http.refuse()
	s.raft.refuse()
}

// Restart starts a server that is down, with its files. If the server runs, Restart does
// nothing.
func (c *Cluster) Restart(id raft.ServerID) {
	c.t.Helper()
	s := c.servers[id]
	if s.node != nil {
		return
	}
	s.http.open()
	s.raft.open()
	node, err := kvservice.Start(kvservice.NodeConfig{
		ID:           id,
		Data:         filepath.Join(c.dir, strconv.Itoa(int(id))),
		HTTPListener: s.http,
		RaftListener: s.raft,
		Members:      c.members,
	})
	if err != nil {
		c.t.Fatalf("kvtest: server %d does not start: %v", id, err)
	}
	s.node = node
	if s.cut {
		c.Cut(id)
	}
}

// Cut cuts a server off from the other servers until Heal. It still runs, and clients
// reach it.
func (c *Cluster) Cut(id raft.ServerID) {
	s := c.servers[id]
	s.cut = true
	for other := range c.servers {
		if s.node != nil && other != id {
			s.node.Cut(other)
		}
	}
}

// Heal ends every Cut. Servers that are down stay down.
func (c *Cluster) Heal() {
	for _, s := range c.servers {
		s.cut = false
		if s.node != nil {
			s.node.Heal()
		}
	}
}

// Package kvtest runs a cluster of the store inside your test. The test can crash servers and
// cut connections while your program works. The servers have real sockets, files and
// goroutines, and use the real time.
//
// Nothing waits forever. If the cluster cannot serve for 20 seconds, a method of [Cluster] ends the
// test, and a call of [Cluster.Client] without a deadline returns an error.
//
// There is one type here: [Cluster], which [Start] returns.
package kvtest

import (
	"context"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
)

// patience is how long the cluster can fail to serve.
var patience = 20 * time.Second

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

// Start starts three servers with empty files, and waits until all features can be used. The
// servers stop when the test ends.
func Start(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{t, t.TempDir(), map[raft.ServerID]string{}, map[raft.ServerID]*server{}, nil}
	for id := raft.ServerID(1); id <= 3; id++ {
		c.servers[id] = &server{http: newPort(t), raft: newPort(t)}
		c.members[id] = c.servers[id].raft.Addr().String()
	}
	t.Cleanup(func() {
		for id := range c.servers {
			c.stop(id)
		}
	})
	for id := range c.servers {
		c.Restart(id)
	}
	c.client = c.Client()
	// The upgrade needs all servers, so the test must not crash one before it.
	c.await("the new cluster has not upgraded itself", func(s *api.StatusResponse) bool { return s.Format >= api.FormatTxn })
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

// Client returns a new client of the cluster. It is closed when the test ends. Its calls without a
// deadline end after 20 seconds.
func (c *Cluster) Client() *kvclient.KVClient {
	client := kvclient.New(c.Addrs(), kvclient.WithDefaultTimeout(patience))
	c.t.Cleanup(func() { client.Close() })
	return client
}

// Leader waits for a leader that is not cut off, and returns its id.
func (c *Cluster) Leader() raft.ServerID {
	c.t.Helper()
	return c.await("no leader", func(s *api.StatusResponse) bool { return s.Role == "leader" })
}

// await waits for a server that is not cut off and whose status is ok, and returns its id.
func (c *Cluster) await(otherwise string, ok func(*api.StatusResponse) bool) raft.ServerID {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		for id, s := range c.servers {
			if s.node == nil || s.cut {
				continue
			}
			if status, err := c.client.Status(ctx, s.node.HTTPAddr()); err == nil && ok(status) {
				return id
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			c.t.Fatalf("kvtest: %s within %v; a majority of the servers must run and not be cut off", otherwise, patience)
		}
	}
}

// server returns a server by its id.
func (c *Cluster) server(id raft.ServerID) *server {
	c.t.Helper()
	s := c.servers[id]
	if s == nil {
		c.t.Fatalf("kvtest: there is no server %d; the ids are 1 to %d", id, len(c.servers))
	}
	return s
}

// noteOutage explains in the test's log why calls will wait.
func (c *Cluster) noteOutage() {
	c.t.Helper()
	working := 0
	for _, s := range c.servers {
		if s.node != nil && !s.cut {
			working++
		}
	}
	if working <= len(c.servers)/2 {
		c.t.Logf("kvtest: no majority: %d of %d servers run and are not cut off; calls wait until Restart or Heal", working, len(c.servers))
	}
}

// Snapshot makes each running server take a snapshot. So after Crash and Restart a server builds its
// state from the snapshot, not from the log.
func (c *Cluster) Snapshot() {
	c.t.Helper()
	for id, s := range c.servers {
		if s.node == nil {
			continue
		}
		if _, err := c.client.TakeSnapshot(context.Background(), s.node.HTTPAddr()); err != nil {
			c.t.Fatalf("kvtest: server %d takes no snapshot: %v", id, err)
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
	c.stop(id)
	c.noteOutage()
}

func (c *Cluster) stop(id raft.ServerID) {
	c.t.Helper()
	s := c.server(id)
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
	s := c.server(id)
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
	c.t.Helper()
	s := c.server(id)
	s.cut = true
	c.noteOutage()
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

package kvtest

import (
	"context"
	"fmt"
	"maps"
	"net"
	"sync/atomic"

	"raftkv/kvservice"
	"raftkv/raft"
	raftserver "raftkv/raft/server"
)

// server is one machine of the cluster. Its addresses, its disk and its faults outlast a crash.
type server struct {
	id         raft.ServerID
	http, raft address
	disk       disk
	dir        string

	switching   lock                    // held while the server starts or stops
	process     atomic.Pointer[process] // nil while the server is down
	diskChanged atomic.Bool             // the disk was filled or freed, and the server has not checked it since

	// Cluster.mu guards the rest.
	conns map[*conn]bool // the open connections
	cut   bool
	full  bool
	hung  chan struct{} // closed when the hang ends; nil if the server does not hang
}

// process is a server from a start to the next crash. The cluster calls its parts directly, so that
// the faults of the network do not affect the cluster's own questions.
type process struct {
	node    *kvservice.Node
	service *kvservice.KVService
	engine  *raftserver.Node
}

// status returns the zero Status if the server is down.
func (s *server) status() raft.Status {
	if p := s.process.Load(); p != nil {
		return p.engine.Status()
	}
	return raft.Status{}
}

func (s *server) snapshot() error {
	s.switching.acquire()
	defer s.switching.release()
	p := s.process.Load()
	if p == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_, _, err := p.service.TakeSnapshot(ctx)
	return err
}

// applyCut tells the process if the server is cut off. Cluster.mu is held.
func (s *server) applyCut() {
	p := s.process.Load()
	for other := raft.ServerID(1); p != nil && other <= clusterSize; other++ {
		switch {
		case other == s.id:
		case s.cut:
			p.engine.Cut(other)
		default:
			p.engine.Heal(other)
		}
	}
}

// setFull fills or frees the disk. Cluster.mu is held.
func (s *server) setFull(full bool) {
	s.disk.setFull(full)
	if s.full != full {
		s.full = full
		s.diskChanged.Store(true)
	}
}

// restart starts s if it is down.
func (c *Cluster) restart(s *server) error {
	s.switching.acquire()
	defer s.switching.release()
	if s.process.Load() != nil {
		return nil
	}
	members := map[raft.ServerID]string{}
	for _, member := range c.servers {
		members[member.id] = member.raft.Addr().String()
	}
	s.http.open()
	s.raft.open()
	p := new(process)
	node, err := kvservice.Start(kvservice.NodeConfig{
		ID:           s.id,
		Data:         s.dir,
		HTTPListener: wrappingListener{s.http, func(raw net.Conn) net.Conn { return &clientConn{conn: c.newConn(s, raw)} }},
		RaftListener: wrappingListener{s.raft, func(raw net.Conn) net.Conn { return c.newConn(s, raw) }},
		Members:      members,
		Open: func(config raftserver.NodeConfig, service *kvservice.KVService) (kvservice.Engine, error) {
			config.FS, config.Dial = watchedDisk{s.disk, &s.diskChanged}, c.peerDialer(s)
			if c.network != nil {
				config.SegmentBytes, config.HeartbeatInterval = memorySegmentBytes, virtualHeartbeat
			}
			engine, err := raftserver.Open(config)
			p.service, p.engine = service, engine
			return engine, err
		},
	})
	if err != nil {
		return fmt.Errorf("kvtest: server %d failed to start: %w", s.id, err)
	}
	p.node = node
	c.locked(func() {
		s.process.Store(p)
		s.applyCut()
	})
	c.journal.fault("server %d restarts", s.id)
	return nil
}

// peerDialer returns the function with which s connects to the other servers.
func (c *Cluster) peerDialer(s *server) dialFunc {
	dial := c.dialer(anonymous)
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		raw, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return c.newConn(s, raw), nil
	}
}

// crash stops s if it runs.
func (c *Cluster) crash(s *server) {
	s.switching.acquire()
	defer s.switching.release()
	name := s.String()
	p := s.process.Swap(nil)
	if p == nil {
		return
	}
	c.journal.fault("%s crashes", name)
	// The connections break first, because a server that stops would still answer its requests.
	var conns map[*conn]bool
	c.locked(func() { conns = maps.Clone(s.conns) })
	for conn := range conns {
		conn.Close()
	}
	p.node.StopNow()
	if err := p.node.Stop(); err != nil {
		c.t.Errorf("kvtest: server %d has failed: %v", s.id, err)
	}
	s.disk.Crash()
	s.http.refuse()
	s.raft.refuse()
}

func (s *server) String() string {
	if s.status().State == raft.Leader {
		return fmt.Sprintf("server %d (leader)", s.id)
	}
	return fmt.Sprintf("server %d", s.id)
}

// Package bubble tests a Raft that has goroutines, locks and a clock, without a change to it.
// Each server lives in a bubble of its own (package testing/synctest). Its clock stands still,
// until rafttest lets time pass.
//
// There are two types here:
//
//   - [Raft] is what you write around your code. With a log, it is a [LogRaft], and
//     with snapshots a [SnapshotRaft].
//   - [Server] is what your code gets: the network, and a place to tell what it has applied.
//
// A test then has one line:
//
//	func TestMyRaft(t *testing.T) { rafttest.Conformance(t, bubble.Start(newServer)) }
//
// A crash stops all goroutines of a server where they are. It never comes in the middle of a
// disk write. The same seed gives the same faults, but not the same run, because the order
// of goroutines is left to chance. A hang, or a panic in a method of your Raft, fails the test
// with the last steps and the stacks. If a goroutine of your own panics, Go ends the whole test,
// and the first line of the stack names the test, with its story and its seed.
package bubble

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/rafttest"
)

// Raft is one server. Any goroutine can call its methods, so lock what your code locks.
type Raft interface {
	// Answer answers a request of another server. It can block. If it returns nil, there is
	// no answer.
	Answer(from int, request any) (reply any)

	Status() rafttest.Status

	// Stop ends the goroutines of the server. They have a minute to end, and can also
	// go on waiting.
	Stop()
}

// A LogRaft is a Raft that has a log.
type LogRaft interface {
	Raft

	// Submit appends a command if this server leads, and returns its place. If this server
	// does not lead, the index is 0.
	Submit(command []byte) (index, term int)

	// Log returns the entries from index 1 on, in a new slice. Their Index can stay 0.
	Log() []rafttest.Entry
}

// Start returns what rafttest calls to start a server. start starts your server, in the
// bubble. disk survives a crash. If your servers save nothing, use *struct{}.
func Start[D any, R LogRaft](start func(s *Server, disk *D) R) rafttest.Start[uint64, Disk[D], *LogNode] {
	return func(id uint64, peers []uint64, disk *Disk[D]) (*LogNode, rafttest.Effects) {
		n, effects := StartElections(start)(id, peers, disk)
		return &LogNode{n}, effects
	}
}

// StartElections is Start for a Raft without a log.
func StartElections[D any, R Raft](start func(s *Server, disk *D) R) rafttest.Start[uint64, Disk[D], *Node] {
	return func(id uint64, peers []uint64, disk *Disk[D]) (*Node, rafttest.Effects) {
		n := &Node{server: disk.server(id, peers)}
		return n, n.server.run(func() { n.server.raft = start(n.server, &disk.data) })
	}
}

// Disk is the disk of a server, and all that was started with it.
type Disk[D any] struct {
	data  D
	t     *testing.T
	lives []*Server
}

// Begin is for rafttest.
func (d *Disk[D]) Begin(t rafttest.TB) {
	test, ok := t.(*testing.T)
	if !ok {
		panic("package bubble needs a *testing.T")
	}
	d.t = test
	test.Cleanup(func() {
		for _, s := range d.lives {
			s.end(test)
		}
	})
}

// Saves is for rafttest.
func (d *Disk[D]) Saves() bool {
	_, nothing := any(&d.data).(*struct{})
	return !nothing
}

// server returns a new server in a new bubble. The one that has crashed waits for ever.
func (d *Disk[D]) server(id uint64, peers []uint64) *Server {
	s := &Server{
		ID:    int(id),
		Peers: rafttest.Map(peers, func(id uint64) int { return int(id) }),
		life:  len(d.lives),
		do:    make(chan func()),
		gone:  make(chan struct{}),
		calls: map[int]chan any{},
	}
	d.lives = append(d.lives, s)
	go s.live(d.t)
	return s
}

// Server connects your server with the others. Any goroutine in the bubble can call its
// methods.
type Server struct {
	ID    int   // from 1 on
	Peers []int // the other servers

	raft Raft
	life int
	do   chan func()   // from outside of the bubble: while the bubble waits for it, its clock stands still
	gone chan struct{} // closed when the bubble has ended

	bubble atomic.Value // its number in stacks
	stuck  bool         // a step has failed, and nothing runs in the bubble again

	mu       sync.Mutex // guards everything below
	panicked string
	out      []rafttest.Message
	applied  []rafttest.Entry
	calls    map[int]chan any // that wait for a reply
	serial   int
}

// run runs f in the bubble, waits until all goroutines there wait, and returns what they did.
func (s *Server) run(f func()) (e rafttest.Effects) {
	s.inside(f)
	s.mu.Lock()
	defer s.mu.Unlock()
	e.Send, e.Commit, s.out, s.applied = s.out, s.applied, nil, nil
	return e
}

// Apply says that the server has applied an entry.
func (s *Server) Apply(e rafttest.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applied = append(s.applied, e)
}

// ErrNoReply reports that a request or its reply is lost or late.
var ErrNoReply = errors.New("no reply")

// Call sends a request to another server, whose [Raft] answers it, and returns the reply. If
// there is none in time, it returns [ErrNoReply]. The other server gets a copy, which package
// encoding/gob makes.
func (s *Server) Call(to int, request any, timeout time.Duration) (reply any, err error) {
	return s.ask(to, request)(timeout)
}

// ask sends a request. The function that it returns waits for the reply.
func (s *Server) ask(to int, request any) func(timeout time.Duration) (any, error) {
	reply := make(chan any, 1)
	s.mu.Lock()
	s.serial++
	serial := s.serial
	s.calls[serial] = reply
	s.mu.Unlock()
	s.send(to, packet{From: s.ID, Life: s.life, Serial: serial, Body: clone(request)})
	return func(timeout time.Duration) (any, error) {
		select {
		case body := <-reply:
			return body, nil
		case <-time.After(timeout):
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.calls, serial)
			return nil, ErrNoReply
		}
	}
}

func (s *Server) send(to int, p packet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.out = append(s.out, rafttest.Message{To: to, Body: p})
}

// packet is a request or a reply. The trace shows the Body.
type packet struct {
	From         int
	Reply        bool
	Life, Serial int // of the server that called, and of its call
	Body         any
}

// receive runs in the bubble.
func (s *Server) receive(p packet) {
	if !p.Reply {
		go func() {
			defer s.catch()
			if reply := s.raft.Answer(p.From, p.Body); reply != nil {
				s.send(p.From, packet{From: s.ID, Reply: true, Life: p.Life, Serial: p.Serial, Body: clone(reply)})
			}
		}()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if call := s.calls[p.Serial]; call != nil && p.Life == s.life {
		delete(s.calls, p.Serial)
		call <- p.Body
	}
}

// Node is a server in its bubble, for rafttest.
type Node struct {
	rafttest.NoTimers
	rafttest.Chance
	server *Server
}

// Tick lets the clock of the bubble go on. In package synctest, Sleep is the way to do that.
func (n *Node) Tick() rafttest.Effects { return n.server.run(func() { time.Sleep(rafttest.Tick) }) }

func (n *Node) Receive(body any) rafttest.Effects {
	return n.server.run(func() { n.server.receive(body.(packet)) })
}

func (n *Node) Status() (status rafttest.Status) {
	n.server.inside(func() { status = n.server.raft.Status() })
	return status
}

// LogNode is a Node with a log.
type LogNode struct{ *Node }

func (n *LogNode) Submit(command []byte) rafttest.Effects {
	var index, term int
	e := n.server.run(func() { index, term = n.server.raft.(LogRaft).Submit(command) })
	e.Index, e.Term = index, term
	return e
}

func (n *LogNode) Log() (log []rafttest.Entry) {
	n.server.inside(func() { log = n.server.raft.(LogRaft).Log() })
	return log
}

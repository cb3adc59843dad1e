package raft

import (
	"context"
	"encoding/gob"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// ErrStopped reports that the server was shut down. Ask another server.
var ErrStopped = errors.New("raft: server stopped")

// Server runs a ConsensusModule with a network and a clock. Any goroutine can call its
// methods.
type Server struct {
	// ElectionTimeout is the shortest time that a follower waits for a leader. Each wait
	// is a new random time in [ElectionTimeout, 2*ElectionTimeout) (§5.2, §5.6). A leader
	// sends a heartbeat after a third of it. The default is 150 ms. Set another value
	// before Serve.
	ElectionTimeout time.Duration

	// Trace is called after each step. Set it before Serve. It must not block. It is dlog
	// in the posts.
	Trace func(Status, Event, Effects)

	cm       *ConsensusModule // only run uses it, so it needs no lock
	out      Effects          // the effects of the latest step
	status   atomic.Pointer[Status]
	listener net.Listener
	peers    map[ServerID]string // the addresses of the other servers
	inbox    chan Message
	submits  chan submit
	commits  chan<- CommitEntry
	outboxes map[ServerID]chan Message // if one is full, new messages are lost
	ctx      context.Context           // ends at Shutdown
	quit     context.CancelFunc
	wg       sync.WaitGroup
}

// submit is a call of Submit for run.
type submit struct {
	command []byte
	answer  chan Submitted
}

// NewServer returns server id of a cluster. The other servers connect to listener, which
// Shutdown closes. peers has their addresses. The server sends committed entries on
// commitChan. A slow receiver does not delay the server. The server does nothing before
// Serve.
//
// Server IDs start at 1. If one is 0, NewServer panics.
func NewServer(id ServerID, listener net.Listener, peers map[ServerID]string, commitChan chan<- CommitEntry) *Server {
	if _, found := peers[None]; found || id == None {
		panic("raft: number your servers from 1; a vote for server 0 would count as no vote, so a term could have two leaders")
	}
	s := &Server{
		ElectionTimeout: 150 * time.Millisecond,
		listener:        listener,
		peers:           peers,
		inbox:           make(chan Message),
		submits:         make(chan submit),
		commits:         commitChan,
		outboxes:        make(map[ServerID]chan Message),
	}
	s.ctx, s.quit = context.WithCancel(context.Background())
	s.cm, s.out = NewConsensusModule(id, slices.Collect(maps.Keys(peers)))
	s.status.Store(new(s.cm.Status()))
	return s
}

// Serve starts the server and returns at once. The other servers can start later.
// Messages to a server that does not run are lost.
func (s *Server) Serve() {
	s.wg.Go(func() { // Shutdown waits for this too, so the port is free when it returns
		<-s.ctx.Done()
		s.listener.Close()
	})
	for id, addr := range s.peers {
		outbox := make(chan Message, 64)
		s.outboxes[id] = outbox
		s.wg.Go(func() { s.writeTo(addr, outbox) })
	}
	s.wg.Go(s.accept)
	s.wg.Go(s.run)
}

// Shutdown stops the server and returns when all its goroutines have ended. A second
// call does nothing.
func (s *Server) Shutdown() {
	s.quit()
	s.wg.Wait()
}

// Status returns the state after the latest step, even if the server has stopped since.
func (s *Server) Status() Status { return *s.status.Load() }

// IsLeader reports whether this server believes that it leads. A stopped server does not.
func (s *Server) IsLeader() bool { return s.ctx.Err() == nil && s.Status().State == Leader }

// Submit appends command to the log and returns the command's index and term. It does
// not wait until the command is committed. If commitChan later delivers an entry with
// this index and this term, the command is committed. If the term is different, the
// command is lost.
//
// The error is a *NotLeaderError or ErrStopped. Then the command is not in the log. The
// caller must not change command afterwards.
func (s *Server) Submit(command []byte) (Index, Term, error) {
	answer := make(chan Submitted, 1)
	select {
	case s.submits <- submit{command, answer}:
		submitted := <-answer
		return submitted.Index, submitted.Term, submitted.Err
	case <-s.ctx.Done():
		return 0, 0, ErrStopped
	}
}

// run is the only goroutine that uses the module. It carries out the effects of the
// latest step, waits for the next event, and steps again.
func (s *Server) run() {
	electionTimer, heartbeatTimer := time.NewTimer(s.electionTimeout()), time.NewTimer(time.Hour)
	heartbeatTimer.Stop()
	defer func() {
		for _, outbox := range s.outboxes {
			close(outbox)
		}
	}()
	var committed []CommitEntry // not yet sent on commitChan
	for {
		s.send(s.out.Send)
		setTimer(electionTimer, s.out.Timers[ElectionTimer], s.electionTimeout())
		setTimer(heartbeatTimer, s.out.Timers[HeartbeatTimer], s.ElectionTimeout/3)
		committed = append(committed, s.out.Commit...)
		s.out = Effects{} // all carried out

		// A nil channel is never ready, so without an entry select skips that case.
		var next CommitEntry
		var commits chan<- CommitEntry
		if len(committed) > 0 {
			next, commits = committed[0], s.commits
		}
		select {
		case m := <-s.inbox:
			s.step(m)
		case <-electionTimer.C:
			s.step(ElectionTimeout{})
		case <-heartbeatTimer.C:
			s.step(HeartbeatTimeout{})
		case submit := <-s.submits:
			s.step(Submit{submit.command})
			submit.answer <- s.out.Submitted
		case commits <- next:
			committed = committed[1:]
		case <-s.ctx.Done():
			return
		}
	}
}

func (s *Server) step(event Event) {
	s.out = s.cm.Step(event)
	s.status.Store(new(s.cm.Status()))
	if s.Trace != nil {
		s.Trace(s.Status(), event, s.out)
	}
}

// electionTimeout returns a new random time. With equal times, candidates would split
// the votes again and again.
func (s *Server) electionTimeout() time.Duration {
	return s.ElectionTimeout + rand.N(s.ElectionTimeout)
}

// setTimer carries out action. Reset and Stop also drop a timeout that run has not
// received yet.
func setTimer(t *time.Timer, action TimerAction, d time.Duration) {
	switch action {
	case RestartTimer:
		t.Reset(d)
	case StopTimer:
		t.Stop()
	}
}

func init() { // gob must know the types of Body
	for _, body := range []Body{RequestVoteArgs{}, RequestVoteReply{}, AppendEntriesArgs{}, AppendEntriesReply{}} {
		gob.Register(body)
	}
}

func (s *Server) send(messages []Message) {
	for _, m := range messages {
		select {
		case s.outboxes[m.To] <- m:
		default: // lost; Raft sends it again
		}
	}
}

// writeTo sends the messages of an outbox to the server at addr. It connects when there
// is a message. A message that it cannot send is lost.
func (s *Server) writeTo(addr string, outbox <-chan Message) {
	var conn net.Conn
	var encoder *gob.Encoder
	for m := range outbox {
		if conn != nil {
			if encoder.Encode(m) == nil {
				continue
			}
			conn.Close() // the peer may have restarted, so try m on a new connection
		}
		if conn = s.dial(addr); conn == nil {
			continue
		}
		if encoder = gob.NewEncoder(conn); encoder.Encode(m) != nil {
			conn.Close()
		}
	}
}

// dial returns a connection to the server at addr, or nil if it cannot connect.
func (s *Server) dial(addr string) net.Conn {
	conn, err := new(net.Dialer).DialContext(s.ctx, "tcp", addr)
	if err != nil {
		return nil
	}
	// The peer sends nothing on this connection, but readFrom closes it when the peer
	// stops. Otherwise the next write would succeed, and its message would be lost.
	s.wg.Go(func() { s.readFrom(conn) })
	return conn
}

func (s *Server) accept() {
	for {
		conn, err := s.listener.Accept()
		switch {
		case err == nil:
			s.wg.Go(func() { s.readFrom(conn) })
		case s.ctx.Err() != nil:
			return // Shutdown closed the listener
		default: // the process may have run out of file descriptors, so wait and retry
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// readFrom passes the messages of one connection to run.
func (s *Server) readFrom(conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(s.ctx, func() { conn.Close() })()
	decoder := gob.NewDecoder(conn)
	for {
		var m Message
		if err := decoder.Decode(&m); err != nil || m.Body == nil {
			return // the connection ended, or the sender is not one of our servers
		}
		select {
		case s.inbox <- m:
		case <-s.ctx.Done():
			return
		}
	}
}

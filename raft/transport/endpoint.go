package transport

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"raftkv/raft"
)

// closeTimeout limits Close. Only Deliver, CheckStore and Handle can take that
// long.
const closeTimeout = 5 * time.Second

// endpoint is the transport of one server, over any kind of connection.
type endpoint struct {
	cfg      Config
	run      uint64 // hello.Run
	listener net.Listener
	dial     dialFunc

	mu     sync.Mutex // lock it before a peer's mu
	closed bool
	peers  map[raft.ServerID]*peer
	cuts   map[raft.ServerID]cut // by server, also for those that are not peers

	ownAddress string // as the last SetPeers had it; guarded by mu

	log *logOnce

	silent   []net.Conn    // incoming connections before their handshake has ended, oldest first; guarded by mu
	requests chan struct{} // holds a token for each call of Handle

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // all goroutines

	closeOnce sync.Once
	closeErr  error
}

// dialFunc connects to a server.
type dialFunc func(ctx context.Context, to raft.ServerID, addr string) (net.Conn, error)

// start begins to accept connections and to connect to the peers.
func start(cfg Config, listener net.Listener, dial dialFunc) *endpoint {
	e := &endpoint{
		cfg:      cfg,
		run:      rand.Uint64(),
		listener: listener,
		dial:     dial,
		peers:    map[raft.ServerID]*peer{},
		cuts:     map[raft.ServerID]cut{},
		log:      &logOnce{logger: cfg.Logger, last: map[subject]string{}},
		requests: make(chan struct{}, cfg.MaxRequests),
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	e.SetPeers(cfg.Peers)
	e.wg.Go(e.acceptAll)
	return e
}

// Send queues messages, each for the server in its To field. It never blocks. It
// drops a message if the peer's queue is full, or if the server is neither a peer
// nor a guest (SetPeers). Of the parts of snapshots that wait for a server it
// keeps only the newest. Entries and parts are not copied, so they must not
// change. Any goroutine may call it.
func (e *endpoint) Send(messages []raft.Message) {
	for _, m := range messages {
		if p := e.peer(m.To); p != nil {
			e.enqueue(p, outgoing{kind: messageFrame, message: m})
		}
	}
}

// enqueue is peer.enqueue, and logs what an operator must know.
func (e *endpoint) enqueue(p *peer, o outgoing) error {
	err := p.enqueue(o)
	if err == errQueueFull || err == errTooLarge {
		e.log.warn(e.subject(p.id, queueSide), "dropped a message for a peer", p.addr, err)
	}
	return err
}

// PeerHTTP returns where clients reach a peer or guest, from its last handshake,
// or "".
func (e *endpoint) PeerHTTP(id raft.ServerID) string {
	p := e.peer(id)
	if p == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.httpAddr
}

// Connected reports whether this server has a connection to another one that is
// not cut. If the other machine has vanished, that takes some seconds to show.
func (e *endpoint) Connected(id raft.ServerID) bool {
	p := e.peer(id)
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.out != nil && !p.cut.to
}

// Close ends all connections and goroutines. It drops waiting messages and ends
// calls with an error. If Deliver, CheckStore or Handle does not return within
// five seconds, it returns an error. Calling it twice is fine.
func (e *endpoint) Close() error {
	e.closeOnce.Do(func() {
		e.cancel()
		e.listener.Close()
		e.mu.Lock()
		e.closed = true
		for _, p := range e.peers {
			p.close(errClosed)
		}
		e.mu.Unlock()
		e.closeErr = e.wait()
	})
	return e.closeErr
}

// wait waits until all goroutines have ended.
func (e *endpoint) wait() error {
	ended := make(chan struct{})
	go func() {
		e.wg.Wait()
		close(ended)
	}()
	timer := time.NewTimer(closeTimeout)
	defer timer.Stop()
	select {
	case <-ended:
		return nil
	case <-timer.C:
		return errors.New("transport: Deliver, CheckStore or Handle has not returned; goroutines are left")
	}
}

// cut says what is dropped between this server and another one: what comes from
// it, and what goes to it.
type cut struct{ from, to bool }

// peer returns the peer or guest with this id, or nil.
func (e *endpoint) peer(id raft.ServerID) *peer {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.peers[id]
}

// SetPeers replaces the list of peers, because the configuration of the cluster
// has changed.
//
// A new peer is dialled. If a peer is not on the new list, its connections are
// closed, its messages are dropped, and calls to it end with ErrNotSent or
// ErrReplyLost. A peer with a new address is removed and added. An empty address
// means that it is not known. Then the peer keeps its address, or is reached
// after it has dialled and sent its address.
//
// Entries for this server and for id 0 are ignored. After Close nothing happens.
// SetPeers does not block, and any goroutine may call it.
//
// A server that is not on the list can still dial and exchange messages. It may
// be in a newer configuration than this server knows, or wait to be added. Such a
// guest is treated like a peer while its connection lasts. If a list then names
// it, it must connect again, so that CheckStore can check it as a member.
func (e *endpoint) SetPeers(peers map[raft.ServerID]string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return
	}
	e.checkOwnAddress(peers[e.cfg.ID])
	for id, p := range e.peers {
		addr, stays := peers[id]
		moved := addr != "" && addr != p.addr
		if stays != p.listed || stays && moved {
			e.remove(p)
		}
	}
	for id, addr := range peers {
		if id == e.cfg.ID || id == raft.None {
			continue
		}
		if e.peers[id] == nil {
			e.add(id, addr)
		}
		e.peers[id].listed = true
	}
}

// addIncoming takes a connection after its handshake and returns its peer. before
// is the peer that the handshake was checked against. If there is another one
// now, or after Close, it returns nil, and the other server must dial again.
// newer is the result of CheckStore.
func (e *endpoint) addIncoming(conn net.Conn, h hello, before *peer, newer bool) *peer {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed || e.peers[h.From] != before {
		return nil
	}
	p, listed := before, false
	if p != nil {
		// The address on the list is better than the one from the handshake,
		// unless the server was added later than the list knows.
		listed = p.listed
		if h.Addr != "" && h.Addr != p.addr && (p.addr == "" || !listed || newer) {
			e.remove(p)
			p = nil
		}
	}
	if p == nil {
		p = e.add(h.From, h.Addr)
		p.listed = listed
	}
	p.accepted(conn, h)
	return p
}

// guests returns how many there are.
func (e *endpoint) guests() (n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.peers {
		if !p.listed {
			n++
		}
	}
	return n
}

// removeIncoming is called when a connection from a peer has ended. A guest ends
// with its connection.
func (e *endpoint) removeIncoming(p *peer, conn net.Conn) {
	e.mu.Lock()
	defer e.mu.Unlock()
	last := p.ended(conn)
	if last && !p.listed && e.peers[p.id] == p {
		e.remove(p)
	}
}

// add makes a peer. The caller holds e.mu.
func (e *endpoint) add(id raft.ServerID, addr string) *peer {
	p := &peer{
		id:       id,
		addr:     addr,
		maxFrame: e.cfg.MaxFrameBytes,
		maxQueue: e.cfg.MaxQueueBytes,
		wake:     make(chan struct{}, 1),
		calls:    map[uint64]*call{},
		cut:      e.cuts[id],
	}
	p.ctx, p.cancel = context.WithCancel(e.ctx)
	e.peers[id] = p
	e.wg.Go(func() { e.keepConnected(p) })
	return p
}

// remove ends a peer. Its goroutines end soon after. The caller holds e.mu.
func (e *endpoint) remove(p *peer) {
	delete(e.peers, p.id)
	p.close(errNoPeer)
	for _, s := range []side{outgoingSide, incomingSide, queueSide} {
		e.log.reset(subject{peer: p.id, side: s})
	}
}

// subject returns what a log line about server id is filed under.
func (e *endpoint) subject(id raft.ServerID, s side) subject {
	e.mu.Lock()
	defer e.mu.Unlock()
	p := e.peers[id]
	return subject{peer: id, side: s, stranger: p == nil || !p.listed}
}

// Cut drops everything to and from a server until Heal, like a network that loses
// every packet. Connections stay open. Calls that were sent wait for their
// context, and later ones end with ErrNotSent. It also holds for a later server
// with the same id.
func (e *endpoint) Cut(id raft.ServerID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.setCut(id, cut{from: true, to: true})
}

// Heal ends Cut.
func (e *endpoint) Heal(id raft.ServerID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.setCut(id, cut{})
}

func (e *endpoint) setCutFrom(from raft.ServerID, on bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	c := e.cuts[from]
	c.from = on
	e.setCut(from, c)
}

// setCut replaces the cut of a server. The caller holds e.mu.
func (e *endpoint) setCut(id raft.ServerID, c cut) {
	e.cuts[id] = c
	if p := e.peers[id]; p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.cut = c
		if c.to {
			p.dropWaiting(errCut)
		}
	}
}

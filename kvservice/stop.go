package kvservice

import (
	"context"
	"errors"
	"time"

	"raftkv/raft"
)

// timeouts are how long a node waits for clients and for other servers. If a client is
// slower, the node closes its connection.
type timeouts struct {
	header time.Duration // for the headers of a request, also on a new connection
	body   time.Duration // for a request with its body
	answer time.Duration // for the client to take an answer
	idle   time.Duration // between two requests

	// When the node stops:
	handOver   time.Duration // for another server to take over leadership
	drain      time.Duration // then, for the requests that it holds to get their answers
	finalGrace time.Duration // then, for the others to get the outcome "unknown"
}

var defaultTimeouts = timeouts{
	header:     5 * time.Second,
	body:       30 * time.Second,
	answer:     30 * time.Second,
	idle:       2 * time.Minute,
	handOver:   time.Second,
	drain:      4 * time.Second,
	finalGrace: time.Second,
}

// firstRequestGrace is how long a node that stops waits for the first request on a new connection. Go's
// HTTP client often opens a spare connection, and Shutdown would wait five seconds for it.
const firstRequestGrace = 500 * time.Millisecond

// stop ends the node: first leadership, then the service for clients, then Raft. In this
// order, clients get every answer that the node can still give.
func (n *Node) stop() error {
	n.service.stopping.Store(true)
	n.service.endWatches()
	n.handOver()
	n.drain()
	return n.raft.Stop()
}

// handOver lets another server lead before this one stops, so that the cluster does not
// have to wait for an election timeout.
func (n *Node) handOver() {
	if n.raft.Status().State != raft.Leader || n.stopCtx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(n.stopCtx, n.timeouts.handOver)
	defer cancel()
	err := raft.ErrTransferAborted
	for errors.Is(err, raft.ErrTransferAborted) {
		err = n.raft.TransferLeadership(ctx, raft.None)
	}
	if err != nil { // there is no other voter, or no time left
		n.service.config.Logger.Debug("stopping without a successor", "err", err)
	}
}

// drain ends the service for clients. It takes no more connections and waits for the
// requests that it holds. Those that take too long get the outcome "unknown". Then it
// closes the connections of clients that still have not taken their answer.
func (n *Node) drain() {
	ctx, cancel := context.WithTimeout(n.stopCtx, n.timeouts.drain+n.timeouts.finalGrace)
	defer cancel()
	defer time.AfterFunc(n.timeouts.drain, n.service.cancelRequests).Stop()
	defer time.AfterFunc(firstRequestGrace, n.listener.closeSilentConns).Stop()
	defer context.AfterFunc(n.serving, cancel)() // Shutdown would notice 100 ms later
	n.http.ShutdownWithContext(ctx)
	n.service.cancelRequests()
	n.listener.Close() // if Serve has not begun, Shutdown does not know the listener
	n.listener.closeConns()
}

// Stop ends the node and returns why it had ended before, or nil. It hands leadership
// over, waits for the requests of clients, and closes everything. It takes at most six
// seconds, plus the time of a disk write that is under way. You can call it twice.
func (n *Node) Stop() error {
	n.endWith(nil)
	<-n.done
	return n.err
}

// StopNow does not stop the node by itself: it only makes [Node.Stop] close all connections
// without waiting for clients or transferring leadership. Call it before or during Stop.
// Acknowledged writes are safe.
func (n *Node) StopNow() { n.stopNow() }

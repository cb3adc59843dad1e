package kvclient

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/api"
)

// A client stays with the first cluster that answers it. Each request names that cluster, and the servers of any
// other cluster refuse it. Otherwise a client could write to one cluster and read from another.
//
// After a restore, however, the client must move to the new cluster. It recognises a restore by two signs: an
// address of its own cluster reports another ID, and no server that it knows answers for its own cluster. An
// address that does not answer has no say, because its machine may be lost for good.

const (
	// inquiryTimeout is how long an address has to show that the client's cluster still exists.
	inquiryTimeout = 2 * time.Second

	// inquiryRounds is how often an inquiry asks an address that reports another cluster. That address can
	// be a load balancer, with servers of both clusters behind it.
	inquiryRounds = 8

	// inquiryPause is the least time between two inquiries. Without it, inquiries could take every turn that
	// a load balancer gives to the client's own cluster.
	inquiryPause = time.Second
)

// home is the cluster that a client uses. Requests read it without a lock, so it is replaced, never changed.
type home struct {
	id        string   // "" until a server has answered
	addresses []string // that have answered for this cluster, or that it has listed as members

	left  context.Context // ends when the client moves to another cluster
	leave context.CancelFunc
}

func newHome(id string, addresses ...string) *home {
	h := &home{id: id, addresses: addresses}
	h.left, h.leave = context.WithCancel(context.Background())
	return h
}

// with returns h with this ID and these further addresses.
func (h home) with(id string, addresses ...string) *home {
	h.id, h.addresses = id, slices.Concat(h.addresses, addresses)
	slices.Sort(h.addresses)
	h.addresses = slices.Compact(h.addresses)
	return &h
}

// inquiry is the search for a server of the client's cluster, after one of its addresses has reported another.
type inquiry struct {
	found bool // by the inquiry, or by any call in the meantime; the client's lock guards it
	stop  context.CancelFunc
	done  chan struct{} // closed once the client has moved, or has decided to stay
}

// otherClusterError describes a response from a cluster that the request was not meant for.
type otherClusterError struct {
	endpoint, theirs, ours string

	// refused says that the server has done nothing. It serves a request that names no cluster, as the
	// first calls of a client do.
	refused bool
}

func (e *otherClusterError) Error() string {
	return fmt.Sprintf("%s belongs to cluster %s, but this client uses cluster %s", e.endpoint, e.theirs, e.ours)
}

// attempt returns the result of the attempt that has got this response.
func (e *otherClusterError) attempt() attempt {
	a := attempt{outcome: api.OutcomeUnknown, err: e}
	if e.refused {
		a = judged(api.Refuse(api.StatusNotLeader, e.Error()))
	}
	a.otherCluster = e
	return a
}

// noticeCluster notes that endpoint has answered for a cluster. It returns the ID of the client's cluster.
func (c *KVClient) noticeCluster(endpoint, cluster string) (own string) {
	if h := c.home.Load(); cluster == h.id && slices.Contains(h.addresses, endpoint) && c.inquiry.Load() == nil {
		return cluster // nearly every response takes this path
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	h, running := c.home.Load(), c.inquiry.Load()
	if h.id == "" || h.id == cluster {
		c.home.Store(h.with(cluster, endpoint))
		if running != nil {
			running.found = true
			running.stop()
		}
		return cluster
	}
	wasOurs := slices.Contains(h.addresses, endpoint) && !c.servers.Removed(endpoint)
	if wasOurs && running == nil && c.now() >= c.nextInquiry && !c.closed {
		ctx, stop := context.WithTimeout(c.life, inquiryTimeout)
		q := &inquiry{stop: stop, done: make(chan struct{})}
		c.inquiry.Store(q)
		c.calls.Go(func() {
			defer stop()
			c.askEverywhere(ctx, h)
			c.endInquiry(q, newHome(cluster, endpoint))
		})
	}
	return h.id
}

// askEverywhere asks each known address for its status. noticeCluster sees the responses.
func (c *KVClient) askEverywhere(ctx context.Context, h *home) {
	op := statusOperation()
	op.lane = laneRenewals // a busy cluster must not look dead because the client's calls hold all connections
	var asking sync.WaitGroup
	for _, endpoint := range h.with(h.id, c.seeds...).addresses {
		asking.Go(func() {
			for range inquiryRounds {
				if c.send(ctx, endpoint, op).otherCluster == nil {
					return
				}
			}
		})
	}
	asking.Wait()
}

// greetStrangers asks each address given to New that has not yet answered for the client's cluster. noticeCluster sees
// the responses. No list of members names a port mapping, so only this tells the client that a restore can appear there.
func (c *KVClient) greetStrangers(ctx context.Context) {
	var asking sync.WaitGroup
	for _, endpoint := range c.seeds {
		if h := c.home.Load(); h.id != "" && !slices.Contains(h.addresses, endpoint) {
			asking.Go(func() { c.belongsTo(ctx, h.id, endpoint) })
		}
	}
	asking.Wait()
}

// endInquiry moves the client to the next cluster, unless its own has answered.
func (c *KVClient) endInquiry(q *inquiry, next *home) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !q.found && !c.closed {
		c.home.Load().leave()
		c.home.Store(next)
		c.search.known = 0 // the new cluster numbers its configurations itself
	}
	c.inquiry.Store(nil)
	c.nextInquiry = c.now() + inquiryPause
	close(q.done)
}

// awaitMove waits for the inquiry, if there is one. It reports whether the client has then left the cluster with this ID.
func (c *KVClient) awaitMove(ctx context.Context, from string) bool {
	if q := c.inquiry.Load(); q != nil {
		select {
		case <-q.done:
		case <-ctx.Done():
		}
	}
	return c.home.Load().id != from
}

// pin ties an operation to one cluster, because it has a version or a log index that means something else in any other.
type pin struct {
	cluster string
	refuse  func(why string) attempt // returns the operation's final answer if the client uses another cluster
}

// pinnedTo returns the pins of an operation that belongs to a cluster. There are none if the cluster is "".
func pinnedTo(cluster string, refuse func(why string) attempt) []pin {
	if cluster == "" {
		return nil
	}
	return []pin{{cluster, refuse}}
}

// clusterFor returns the cluster that op is meant for, or "" if any will do. If op belongs to a cluster that the client
// does not use, clusterFor returns a refusal instead, and op must not be sent.
func (c *KVClient) clusterFor(op operation) (cluster string, refusal *attempt) {
	cluster = c.home.Load().id
	for _, p := range op.pins {
		if cluster = cmp.Or(cluster, p.cluster); cluster != p.cluster {
			return "", new(p.refuse(fmt.Sprintf("it belongs to cluster %s, but this client uses cluster %s", p.cluster, cluster)))
		}
	}
	return cluster, nil
}

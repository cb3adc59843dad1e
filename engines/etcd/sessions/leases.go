package sessions

import (
	"context"
	"math"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// At most keysPerLease keys share a lease, because at each put by a user other than root, etcd checks
// the permissions for all keys of the lease. Leases.Next returns the same lease for at most the time
// leaseUse. The TTL of a lease is longer by that time, so that the last key that gets the lease is kept
// long enough.
const (
	keysPerLease = 256
	leaseUse     = time.Minute
)

// Leases hands out the etcd leases that make the records of [Once] expire. Many requests share one
// lease. Any goroutine can call its methods.
type Leases struct {
	client *clientv3.Client
	keep   time.Duration

	turn  chan struct{} // a mutex for the fields below; a channel, so that a waiter can give up
	lease clientv3.LeaseID
	left  int
	until time.Time
}

// NewLeases returns a Leases that makes etcd remember each key for at least the duration keep, and for
// at most about a minute longer.
func NewLeases(client *clientv3.Client, keep time.Duration) *Leases {
	return &Leases{client: client, keep: keep, turn: make(chan struct{}, 1)}
}

// Next returns the lease for one request. It asks etcd for a new lease if the current lease has been
// handed out 256 times, or is older than a minute.
func (l *Leases) Next(ctx context.Context) (clientv3.LeaseID, error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if now := time.Now(); l.left == 0 || now.After(l.until) {
		lease, err := grant(ctx, l.client, l.keep+leaseUse+time.Second)
		if err != nil {
			return 0, err
		}
		l.lease, l.left, l.until = lease, keysPerLease, now.Add(leaseUse)
	}
	l.left--
	return l.lease, nil
}

// grant retries until etcd grants or refuses a lease. If an answer is lost, etcd may have granted a
// lease that the client does not know. That lease gets no keys, and simply expires.
func grant(ctx context.Context, client *clientv3.Client, ttl time.Duration) (lease clientv3.LeaseID, err error) {
	ctx, cancel := whileOpen(ctx, client)
	defer cancel()
	try(ctx, func(ctx context.Context) (final bool) {
		var granted *clientv3.LeaseGrantResponse
		if granted, err = client.Grant(ctx, int64(math.Ceil(ttl.Seconds()))); err == nil {
			lease = granted.ID
		}
		return err == nil || refused(err) || full(err)
	})
	return lease, err
}

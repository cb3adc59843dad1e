package retry

import "time"

// MinLockTTL is the shortest TTL of a lock. A renewal must succeed within a third of the TTL, and that
// third must be long enough for an election.
const MinLockTTL = 3 * time.Second

// Lease says when the holder of a lock must renew it, and until when the holder can rely on the lock:
//
//	sent          RenewAt       EndsAt        the key can expire
//	 ├─── a third ───┼─── a third ───┼─── a third ───┤
//
// The times count from when the client sent the first attempt of its last successful put or renewal,
// not from the answer. The cluster may have applied that attempt at once, and the answer can be delayed
// for any time. The last third gives the holder time to stop its work, and allows for clock drift.
type Lease struct {
	ttl  time.Duration
	sent time.Duration
}

// NewLease returns the lease from a successful put or renewal. The parameter sent is the time just
// before the first attempt of that request. If the answer was slow, the lease may have ended already.
func NewLease(ttl, sent time.Duration) Lease { return Lease{ttl: ttl, sent: sent} }

// RenewAt returns when the holder must begin the next renewal.
func (l Lease) RenewAt() time.Duration { return l.sent + l.ttl/3 }

// EndsAt returns the time from which the holder must assume that the lock is lost.
func (l Lease) EndsAt() time.Duration { return l.sent + l.ttl*2/3 }

// Timing returns the timing for a renewal. There must be time to ask another server if the first server
// hangs, and to find a new leader soon after its election.
func (l Lease) Timing() Timing {
	t := DefaultTiming
	t.FirstTimeout = min(t.FirstTimeout, l.ttl/9)
	t.MaxPause = min(t.MaxPause, l.ttl/30)
	return t
}

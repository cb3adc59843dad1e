package retry

import "time"

// MinLockTTL is the shortest lifetime of a lock. A renewal has a third of it, and an election
// must fit into that.
const MinLockTTL = 3 * time.Second

// Lease says when the holder of a lock must renew it, and until when it can rely on it:
//
//	sent          RenewAt       EndsAt        the key can expire
//	 ├─── a third ───┼─── a third ───┼─── a third ───┤
//
// The times count from the first attempt of the last write that has set the key's lifetime, not
// from its answer. The cluster can have applied that attempt at once, and an answer can take any
// time. The last third lets the holder stop its work, and covers clocks that differ.
type Lease struct {
	ttl  time.Duration
	sent time.Duration
}

// NewLease returns the lease from a successful put or renewal. sent is the time before its first
// attempt. The lease can have ended already.
func NewLease(ttl, sent time.Duration) Lease { return Lease{ttl: ttl, sent: sent} }

// RenewAt returns when the holder must begin the next renewal.
func (l Lease) RenewAt() time.Duration { return l.sent + l.ttl/3 }

// EndsAt returns from when on the holder must assume that the lock is lost.
func (l Lease) EndsAt() time.Duration { return l.sent + l.ttl*2/3 }

// Timing returns the timing for a renewal. There must be time to ask another server if the first
// one hangs, and to find a new leader soon after its election.
func (l Lease) Timing() Timing {
	t := DefaultTiming
	t.FirstTimeout = min(t.FirstTimeout, l.ttl/9)
	t.MaxPause = min(t.MaxPause, l.ttl/30)
	return t
}

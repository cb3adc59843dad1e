package main

import (
	"time"

	"raftkv/once"
)

// maxSkew is how far the clocks of two gateways are allowed to differ while etcd answers quickly. A
// gateway is one process of this program; all gateways share a log that is stored in etcd.
const maxSkew = time.Second

// slowFor is how long a gateway remembers its slowest call. It cannot use just the last call, because etcd
// can answer reads at once while its writes are slow.
var slowFor = 10 * time.Second

// clock is the log time of one gateway: the time by which keys and sessions expire. The gateways
// synchronize their clocks through the timestamps in the log. Every argument named now is a reading of the
// monotonic clock, in milliseconds.
type clock struct {
	once.Clock
	slowest   time.Duration // the duration of the slowest recent call to etcd
	slowestAt int64
}

// answered records how long a call to etcd has taken.
func (c *clock) answered(took time.Duration, now int64) {
	if took >= c.slowest || now-c.slowestAt > slowFor.Milliseconds() {
		c.slowest, c.slowestAt = min(took, callTimeout, slowFor), now // a process can be paused during a call
	}
}

// follow adjusts the clock to the timestamp of a batch that was just read from the log.
//
// If this clock is behind, it jumps forward. If it is far ahead, it must go back: otherwise its next
// timestamp would expire the new sessions and keys of the other gateways. But a timestamp is already old
// when it is read, by up to three calls to etcd: the write, the reader's previous call, and this call.
// That age must not set the clock back, or log time would nearly stand still while etcd is slow.
func (c *clock) follow(stamp once.Time, now int64) {
	age := 3 * c.slowest
	tolerated := max(maxSkew, age)
	switch mine := c.Stamp(now); {
	case mine < stamp:
		c.Start(stamp, now)
	case mine > stamp+once.Time(tolerated.Milliseconds()):
		// The other gateway will read this gateway's timestamps with the same delay. Set the clock back
		// only so far that the other gateway still tolerates them, or the two would keep setting each
		// other back.
		c.Start(stamp+once.Time(max(0, 2*age-tolerated).Milliseconds()), now)
	}
}

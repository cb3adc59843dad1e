package drive

import (
	"sync/atomic"
	"time"
)

// A real sleep always lasts a little longer than asked, and a virtual sleep does not. So a correct Raft that
// sleeps until its deadline would never find that the time is after the deadline. Therefore the copy of the
// tested code reads the time from this file, whose clock gains a nanosecond whenever virtual time has moved.

// lastReading is the virtual time of the latest call of Now, and gained is how far Now is ahead of it.
var lastReading, gained atomic.Int64

// resetClock makes the times of a run independent of the runs before it. Many Rafts use the time as a seed.
func resetClock() {
	lastReading.Store(0)
	gained.Store(0)
}

// Now replaces [time.Now].
func Now() time.Time {
	now := time.Now()
	if lastReading.Swap(now.UnixNano()) != now.UnixNano() {
		gained.Add(1)
	}
	return now.Add(time.Duration(gained.Load()))
}

// Since replaces [time.Since].
func Since(t time.Time) time.Duration { return Now().Sub(t) }

// Until replaces [time.Until].
func Until(t time.Time) time.Duration { return t.Sub(Now()) }

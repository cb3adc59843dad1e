package main

import (
	"math"

	"raftkv/raft"
)

// numbering decides where the versions and log indexes of a restored cluster continue. Neither may repeat,
// because a version is a fencing token and an index is a scan's cursor. But a backup knows nothing of the
// numbers that were used after it, by its own cluster or by earlier restores.
//
// So both continue at the time of the restore, in microseconds. No cluster averages a million writes a
// second, so the numbers of all earlier clusters are below the clock. JavaScript can hold such numbers
// exactly until the year 2255.
type numbering struct {
	clock     uint64 // microseconds since 1970
	leastSkip uint64 // --skip-versions

	ahead uint64 // set by versionsToSkip: the version after which the cluster continues, if that is above the clock
}

// skipAboveClock is for a backup whose numbers have passed the clock. It is about a day of 10,000 writes a second.
const skipAboveClock = 1_000_000_000

// index returns the index with which the cluster begins, given the backup's.
func (n *numbering) index(last uint64) raft.Index {
	return raft.Index(last + n.skip(last, 0))
}

// versionsToSkip returns how many versions to leave out after the backup's last.
func (n *numbering) versionsToSkip(last uint64) uint64 {
	skip := n.skip(last, n.leastSkip)
	if last+skip > n.clock {
		n.ahead = last + skip
	}
	return skip
}

func (n *numbering) skip(last, least uint64) uint64 {
	if last >= n.clock {
		return skipAboveClock + min(least, math.MaxInt64) // the store refuses such a number, but it must not wrap around
	}
	return max(least, n.clock-last)
}

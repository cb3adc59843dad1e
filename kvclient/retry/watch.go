package retry

import (
	"slices"
	"time"

	"raftkv/api"
)

// watchTimeout is the first timeout for an attempt of a watch. A server holds a watch for at most five
// seconds, whatever its request timeout is, and then needs some time to confirm with the leader that
// its state is up to date.
const watchTimeout = 7 * time.Second

// NewWatchCall returns the call for one request of a watch. The parameter waits is true if the request
// has a tag, so that the server can hold the request until the keys change.
//
// A server that answers api.StatusNotFound is too old for watches. So this answer ends the call
// only after all members have given it.
func NewWatchCall(waits bool) Call {
	timing := DefaultTiming
	if waits {
		timing.FirstTimeout = watchTimeout
	}
	c := NewCall(false, timing)
	c.skipsOld = true
	return c
}

// othersCanBeNewer reports whether the call should try another server, because this answer says that
// the server is too old for the request, and at least one member has not said so yet. It remembers the
// servers that are too old.
func (c *Call) othersCanBeNewer(a Answer, servers *Servers) bool {
	if !c.skipsOld || a.Status != api.StatusNotFound {
		return false
	}
	if !slices.Contains(c.old, c.server) {
		c.old = append(c.old, c.server)
	}
	return slices.ContainsFunc(servers.members, func(s string) bool { return !slices.Contains(c.old, s) })
}

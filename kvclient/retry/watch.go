package retry

import "time"

// watchTimeout is the first timeout for an attempt of a watch. A server holds a watch for at most five
// seconds, whatever its request timeout is, and then needs some time to confirm with the leader that
// its state is up to date.
const watchTimeout = 7 * time.Second

// NewWatchCall returns the call for one request of a watch. The parameter waits is true if the request
// has a tag, so that the server can hold the request until the keys change.
func NewWatchCall(waits bool) Call {
	timing := DefaultTiming
	if waits {
		timing.FirstTimeout = watchTimeout
	}
	return NewCall(false, timing)
}

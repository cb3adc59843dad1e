package kvservice

import "testing"

// Clients warn of a stale answer without an age. So a server must note that it has caught up even if
// no client reads at that moment.
func TestSystemAgeIsKnownBeforeTheFirstStaleRead(t *testing.T) {
	s := newSteadySystem(t)
	follower := s.nodes[2].service
	s.eventually("the follower knows the age of its state", func() (known bool) {
		follower.locked(func() { _, known = follower.replica.FreshAt() })
		return known
	})
}

package sim

import (
	"fmt"
	"time"
)

// slowestTimers is the largest rate that skewTimers draws, in thousandths.
const slowestTimers = 5000

// skewTimers lets a server's timers run fast or slow for a while. Timers that already
// run keep their time.
func (s *simulation) skewTimers(victim *node, lasts time.Duration, random *rng) {
	rate := pick(random, 100, 300, 2000, slowestTimers)
	before := victim.timerRate
	victim.timerRate = rate
	what := fmt.Sprintf("server %d's timers take %d/1000 of their time", victim.id, rate)
	s.lastingFault(what, victim, lasts, func() { victim.timerRate = before })
	if rate < 1000 {
		s.note(victim, "has a fast clock")
		s.count(FastClock)
	} else {
		s.note(victim, "has a slow clock")
		s.count(SlowClock)
	}
}

// jumpClock moves a server's clock ahead, as after a migration to another machine, or
// back, as after a sleep that the clock did not count.
func (s *simulation) jumpClock(victim *node, random *rng) {
	retention := time.Duration(s.plan.settings.RetentionMillis) * time.Millisecond
	by := random.span(0, 2*retention)
	if random.oneIn(3) {
		by = -by
	}
	victim.clockOffset += by
	s.explain("server %d's clock jumps by %v", victim.id, by)
	s.note(victim, "has a clock that jumps")
	s.count(ClockJumped)
}

// monotonic reads a server's monotonic clock. Leaders make their stamps with it.
// The clock has its own speed and can jump, until the end of all faults.
func (s *simulation) monotonic(n *node) time.Duration {
	speed := 1000
	if s.plan.clockSpeed != nil {
		speed = s.plan.clockSpeed[n.index]
	}
	wrong := min(s.now(), s.healAt) // how long the speed was wrong
	return wrong*time.Duration(speed)/1000 + s.now() - wrong + n.clockOffset
}

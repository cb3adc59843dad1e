package retry

import (
	"slices"
	"time"

	"raftkv/api"
)

// Timing says how patient a client is.
type Timing struct {
	// The first attempt of a call waits FirstTimeout for its answer. After each timeout the
	// next attempt waits twice as long, up to MaxTimeout: commits can be slow because of load,
	// and attempts that give up too early only add to it.
	FirstTimeout, MaxTimeout time.Duration

	// The pause between two rounds doubles from FirstPause up to MaxPause.
	FirstPause, MaxPause time.Duration

	// Hold is how long a batch can make later writes wait; see [Queue.Finish].
	Hold time.Duration
}

// DefaultTiming is the timing of kvclient. An election takes about a second, in which a call
// makes about seven rounds.
var DefaultTiming = Timing{
	FirstTimeout: time.Second, MaxTimeout: 30 * time.Second,
	FirstPause: 20 * time.Millisecond, MaxPause: time.Second,
	Hold: 4 * time.Millisecond,
}

// Pause returns how long to pause after so many rounds without success. random is any number. It
// spreads the pauses, so that clients that failed together do not retry together.
func (t Timing) Pause(rounds int, random uint64) time.Duration {
	longest := min(t.FirstPause<<min(rounds-1, 20), t.MaxPause)
	return longest/2 + time.Duration(random%uint64(longest/2))
}

// Call decides what a client does until one request has its final answer. The request can have
// many attempts, one after the other.
//
// Do what Next says, and report each attempt to Answered. Repeat this until Answered returns
// true, or until the caller does not wait any longer. All times count from the same moment.
type Call struct {
	once   bool
	timing Timing
	round  round

	server   string        // that the last attempt has asked
	timeout  time.Duration // of the next attempt
	deadline time.Duration // when the last attempt times out

	// A new call is at the end of a pause.
	pausing  bool
	earlyEnd time.Duration // from here on the success of another call ends the pause
	pauseEnd time.Duration

	failed    bool   // an attempt of this round has failed
	successes uint64 // Servers.successes when the first one failed
}

// NewCall returns a call that has no attempt yet. With once, the call ends after an attempt with
// an unknown outcome. This is necessary if the request has no identity, because the cluster
// could not recognise the repetition.
func NewCall(once bool, timing Timing) Call {
	return Call{once: once, timing: timing, timeout: timing.FirstTimeout, pausing: true}
}

// Step is what the client must do now.
type Step struct {
	// Ask is the server to ask. If it has not answered at Until, the attempt has timed out. If
	// Ask is "", the client must wait until Until and then call Next again.
	Ask   string
	Until time.Duration

	// OrSuccess says that the client must also call Next when another of its calls succeeds.
	OrSuccess bool
}

// Next returns what to do now. random is any number; see [Timing.Pause].
func (c *Call) Next(now time.Duration, random uint64, servers *Servers) Step {
	if c.pausing {
		switch {
		case now < c.earlyEnd:
			return Step{Until: c.earlyEnd}
		case now < c.pauseEnd && servers.successes == c.successes:
			return Step{Until: c.pauseEnd, OrSuccess: true}
		}
		c.pausing, c.failed = false, false
		c.round.start(servers)
	}
	if server, ok := c.round.next(); ok {
		c.server, c.deadline = server, now+c.timeout
		return Step{Ask: server, Until: c.deadline}
	}
	c.pause(now, random)
	return Step{Until: c.earlyEnd}
}

// pause begins the pause between two rounds.
//
// If another call succeeds, it has probably found the new leader, so the pause can end early.
// But an eighth always stays, because the other call can be a stale read, which needs no leader.
// If a server was busy, it was busy with the other calls, and the whole pause stays.
func (c *Call) pause(now time.Duration, random uint64) {
	length := c.timing.Pause(c.round.number, random)
	c.pausing = true
	c.earlyEnd, c.pauseEnd = now+length/8, now+length
	if c.round.busy {
		c.earlyEnd = c.pauseEnd
	}
}

// Answer is what the client knows after an attempt.
type Answer struct {
	Status  api.Status  // "" if there was no valid answer
	Outcome api.Outcome // of this attempt; see [Known.Add]
	Leader  string      // the server that the answer names as leader; "" for none
}

// Final reports whether another attempt would bring the same answer.
func (a Answer) Final() bool {
	switch a.Status {
	case "", api.StatusNotLeader, api.StatusBusy, api.StatusFailedCommit, api.StatusTimeout, api.StatusWindowExceeded:
		return false
	}
	return true
}

// succeeded reports whether the server has carried out the request, now or earlier.
func (a Answer) succeeded() bool {
	return a.Status == api.StatusOK || a.Status == api.StatusDuplicateRequest
}

// Answered takes the end of the attempt that Next has asked for. It returns true if the call has
// ended with this attempt.
func (c *Call) Answered(now time.Duration, a Answer, servers *Servers) (ended bool) {
	if now >= c.deadline {
		c.timeout = min(2*c.timeout, c.timing.MaxTimeout)
	}
	servers.learn(now, c.server, a)
	if a.Final() || c.once && a.Outcome == api.OutcomeUnknown {
		return true
	}
	if !c.failed {
		c.failed, c.successes = true, servers.successes
	}
	if slices.Contains(servers.members, a.Leader) && servers.isUnreachable(now, a.Leader) {
		a.Leader = "" // this round asks it last
	}
	c.round.learn(a)
	return false
}

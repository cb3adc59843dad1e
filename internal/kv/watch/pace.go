package watch

import "time"

// Each write to a watched prefix wakes all its watches, and each of them reads and sends all its keys
// again. Without a limit, that work would take the processors away from the writes. So all watches of a
// server share a fixed fraction of one processor. If they need more, each watch pauses in proportion to
// its own work, and its client skips more intermediate states. The work is estimated from the sizes and
// not measured, so that a run of the simulator is deterministic.
const (
	// workShare limits the watches to 1/workShare of the time of one processor.
	workShare = 50

	// burst is how far Table.paidUntil can be in the future before any watch pauses. It lets the
	// watches exceed their share for a short time.
	burst = time.Second

	// maxPause caps a pause, so that each client gets a new state about once a second, even if the
	// watches then exceed their share.
	maxPause = 900 * time.Millisecond
)

// The estimated time to read and hash a state: a fixed cost, and a cost for each item and each byte.
const (
	stateCost = 5 * time.Microsecond
	itemCost  = 200 * time.Nanosecond
	byteCost  = 2 * time.Nanosecond
)

// Encoding and sending a state is estimated at answerFactor times the cost of reading it, plus
// requestCost for handling the client's next request.
const (
	answerFactor = 3
	requestCost  = 50 * time.Microsecond
)

func (s *state) cost() time.Duration {
	cost := stateCost
	for _, item := range s.items {
		cost += itemCost + byteCost*time.Duration(len(item.Key)+len(item.Value))
	}
	return cost
}

// Pace accounts for the work of a Compare, and returns how long the watch must pause before its next
// step. If the watches are over their share, only two kinds of watch pause:
//
//   - A watch whose keys had already changed when its request arrived. Its client is behind, and skips
//     states anyway.
//   - A watch that a write has woken, although the keys and values in its answer have not changed.
//
// So a client that keeps up gets each change at once.
func (t *Table) Pace(w *Watch, now time.Duration) (pause time.Duration) {
	if w.tag == "" || w.timeIsUp {
		return 0
	}
	work := w.cost
	if w.step == Answer {
		work += answerFactor*w.cost + requestCost
	}
	isBehind := w.step == Answer && !w.hasLooked && !w.seen.tooLarge
	wokeInVain := w.step == Wait && w.hasLooked
	if t.paidUntil > now+burst && (isBehind || wokeInVain) {
		pause = min(work*workShare*time.Duration(t.pausing(now)+1), maxPause)
		w.pausedUntil, work = now+pause, w.cost
		if isBehind {
			w.Postpone()
		}
	}
	w.hasLooked = true
	t.paidUntil = min(max(t.paidUntil, now)+work*workShare, now+3*burst)
	return pause
}

// pausing returns the number of watches that are in a pause.
func (t *Table) pausing(now time.Duration) (n int) {
	for _, w := range t.all {
		if w.pausedUntil > now {
			n++
		}
	}
	return n
}

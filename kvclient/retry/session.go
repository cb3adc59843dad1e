package retry

import (
	"fmt"
	"slices"

	"raftkv/api"
)

// Window is how far the newest number can be ahead of AckedThrough. It is smaller than the
// window of every server, so no server refuses a number of this client as too new.
const Window = 256

// Numbers allocates the RequestIDs of one session. It remembers which of them are settled:
// the caller has the answer or has given up. The zero value is a new session, whose first
// number is 1. Only one goroutine can use it at a time.
type Numbers struct {
	last uint64 // the newest number

	// ackedThrough: every number up to it is settled.
	// Invariant: ackedThrough <= last <= ackedThrough+Window.
	ackedThrough uint64

	// settled holds the settled numbers above ackedThrough.
	// Invariant: ackedThrough+1 is not among them.
	settled map[uint64]bool

	unknown   bool     // a write has ended with an unknown outcome
	abandoned []uint64 // the numbers of such writes that are neither acknowledged nor resolved; see Abandon
}

// Next returns a new number. ok is false if the window is full, or if an abandoned write cannot be
// acknowledged yet ([Numbers.Abandon]). In both cases an older number must be settled first.
func (n *Numbers) Next() (requestID uint64, ok bool) {
	if n.Room() == 0 {
		return 0, false
	}
	n.last++
	return n.last, true
}

// Room returns how many numbers Next can return before one must be settled.
func (n *Numbers) Room() int {
	if len(n.abandoned) > 0 {
		return 0
	}
	return int(n.ackedThrough + Window - n.last)
}

// Settle notes that the caller of requestID has its answer, or knows that the outcome is
// unknown. It panics if requestID is not open.
//
// When all lower numbers are settled too, the next request reports this to the server in its
// AckedThrough. From then on the server refuses late copies of requestID.
func (n *Numbers) Settle(requestID uint64) {
	if requestID <= n.ackedThrough || requestID > n.last || n.settled[requestID] {
		panic(fmt.Sprintf("retry: request %d is not open (settled through %d, last %d)", requestID, n.ackedThrough, n.last))
	}
	if requestID != n.ackedThrough+1 {
		if n.settled == nil {
			n.settled = make(map[uint64]bool)
		}
		n.settled[requestID] = true
		return
	}
	n.ackedThrough++
	for n.settled[n.ackedThrough+1] {
		n.ackedThrough++
		delete(n.settled, n.ackedThrough)
	}
	n.abandoned = slices.DeleteFunc(n.abandoned, func(id uint64) bool { return id <= n.ackedThrough })
}

// Abandon notes that the write with this number has ended with an unknown outcome. Call it in
// addition to Settle, and before a write that begins later gets its number.
//
// A copy of that write can still be in the network, and it must not overwrite a later write. So every
// later write must carry an AckedThrough of at least requestID, which makes the server refuse the
// copy. But AckedThrough cannot pass an older write that is still open, because the server would
// refuse that write too. Therefore Next returns no number until the older writes are settled:
//
//	number   4      5           6
//	         open   abandoned   not allocated until 4 is settled; then sent with AckedThrough 5
//
// If no older write is open, nothing waits.
func (n *Numbers) Abandon(requestID uint64) {
	n.unknown = true
	if requestID > n.ackedThrough && !slices.Contains(n.abandoned, requestID) {
		n.abandoned = append(n.abandoned, requestID)
	}
}

// Resolve notes that the store has recorded a result for an abandoned write. No copy of the write can
// be applied after that, so new writes need not wait until they can acknowledge it.
func (n *Numbers) Resolve(requestID uint64) {
	n.abandoned = slices.DeleteFunc(n.abandoned, func(id uint64) bool { return id == requestID })
}

// CanClose reports whether the client can close the session. If a write has ended with an unknown
// outcome, its caller can resume it, and needs the session for that.
func (n *Numbers) CanClose() bool { return n.Open() == 0 && !n.unknown }

// AckedThrough returns the number up to which all numbers are settled. It never falls.
func (n *Numbers) AckedThrough() uint64 { return n.ackedThrough }

// Open returns how many numbers are in use and not settled.
func (n *Numbers) Open() int {
	return int(n.last-n.ackedThrough) - len(n.settled)
}

// SendAnew reports whether a write that has ended like this must be sent once more as a new write:
// in a new session and under a new number. status is that of the last answer, and outcome says
// what is known about all attempts. It is only safe if no attempt was applied and none can be. Do
// it only once: a cluster that loses all sessions must not get endless requests.
func SendAnew(status api.Status, outcome api.Outcome) bool {
	return status == api.StatusSessionExpired && outcome == api.OutcomeNotApplied
}

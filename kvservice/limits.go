package kvservice

import "context"

// The server limits how many requests, and how many bytes of them, it holds at once.
// Requests over a limit get Busy. With little memory the limits are lower; see budgets.go.
// docs/operate.md lists the limits that a client can avoid.
const (
	maxRequests  = 2048 // requests to read and write keys
	maxWatches   = 1024 // watches; they wait long, and must not keep out other requests
	maxAdmin     = 64   // requests to PathAdmin…, so that an overload does not block operators
	maxDownloads = 2    // downloads of a snapshot; each keeps a state in memory

	// The first smallBytes of each body and each answer are free. So requests with
	// large values do not keep out small ones.
	smallBytes      = 16 << 10
	maxBodyBytes    = 32 << 20 // of all bodies together; the server can hold several copies of a body
	maxAnswersBytes = 32 << 20 // of the values in all answers that are not sent yet

	// maxDropped is how much of a refused body the server reads, so that the client gets to
	// see the answer.
	maxDropped = 32 << 20
)

// capacity counts what the server holds.
type capacity struct {
	conns                               int // how many connections of clients can be open; see conns.go
	requests, watches, admin, downloads slots
	bodies, answers                     byteBudget

	// slowReads are the scans, and the gets that wait for room among the answers. Each has a slot
	// in requests, too. They are fewer, so that some requests are left for writes.
	slowReads slots

	// results are the values in the results of writes that wait for room among the answers.
	results byteBudget
}

func newCapacity() *capacity { return newCapacityFor(0) }

// newCapacityFor returns the capacity of a server with this Config.MemoryBytes.
func newCapacityFor(stateLimit uint64) *capacity {
	conns := min(maxConns(), scaledLimit(maxClientConns, stateLimit))
	requests := scaledLimit(maxRequests, stateLimit)
	return &capacity{
		conns:     conns,
		requests:  make(slots, requests),
		slowReads: make(slots, min(requests/2, conns/4)),
		watches:   make(slots, min(scaledLimit(maxWatches, stateLimit), conns/2)), // the system can allow few files
		admin:     make(slots, maxAdmin),
		downloads: make(slots, maxDownloads),
		bodies:    byteBudget{size: scaledLimit(maxBodyBytes, stateLimit)},
		answers:   byteBudget{size: scaledLimit(maxAnswersBytes, stateLimit)},
		results:   byteBudget{size: scaledLimit(maxAnswersBytes, stateLimit)},
	}
}

func newCapacityWith(bodyBytes, answerBytes int) *capacity {
	c := newCapacity()
	c.bodies.size, c.answers.size = bodyBytes, answerBytes
	return c
}

// pool says which slots the requests of an endpoint take.
type pool func(*capacity) slots

func clientPool(c *capacity) slots { return c.requests }
func watchPool(c *capacity) slots  { return c.watches }
func adminPool(c *capacity) slots  { return c.admin }
func noPool(*capacity) slots       { return nil } // for requests that never wait

// reservation is what one request holds of the server's capacity. Only the goroutine
// that serves the request uses it.
type reservation struct {
	capacity       *capacity
	slot           slots
	isSlowRead     bool // it has one of capacity.slowReads
	bodies, answer int  // bytes
}

// release gives everything back. Call it when the answer has been sent.
func (r *reservation) release() {
	r.releaseSlots()
	if r.bodies > 0 {
		r.capacity.bodies.release(r.bodies)
	}
	r.releaseAnswer()
}

func (r *reservation) releaseSlots() {
	if r.slot != nil {
		r.slot.release()
	}
	if r.isSlowRead {
		r.capacity.slowReads.release()
	}
	r.slot, r.isSlowRead = nil, false
}

func (r *reservation) releaseAnswer() {
	if r.answer > 0 {
		r.capacity.answers.release(r.answer)
		r.answer = 0
	}
}

// becomeSlowRead reports whether the server can take another read that can wait long.
func (r *reservation) becomeSlowRead() bool {
	r.isSlowRead = r.isSlowRead || r.capacity.slowReads.take()
	return r.isSlowRead
}

// takeSlot reports whether there was a free slot.
func (r *reservation) takeSlot(s slots) bool {
	if !s.take() {
		return false
	}
	r.slot = s
	return true
}

// reserveBody grows the reservation to a body of n bytes.
func (r *reservation) reserveBody(n int) (ok bool) {
	more := max(0, n-smallBytes) - r.bodies
	if more <= 0 {
		return true
	}
	ok, _ = r.capacity.bodies.tryGrow(r.bodies, more, 0)
	if ok {
		r.bodies += more
	}
	return ok
}

// reserveAnswer reserves n bytes of values for the result of a command. The result stays in memory
// while it waits for them, so it waits only if not too many others do, and only until ctx ends.
func (r *reservation) reserveAnswer(ctx context.Context, n int) (ok bool) {
	if r.tryReserveAnswer(n) {
		return true
	}
	if ok, _ := r.capacity.results.tryTake(n); !ok {
		return false
	}
	defer r.capacity.results.release(n)
	if !r.capacity.answers.take(ctx, n) {
		return false
	}
	r.answer += n
	return true
}

// tryReserveAnswer is reserveAnswer without waiting.
func (r *reservation) tryReserveAnswer(n int) (ok bool) {
	if n <= smallBytes {
		return true
	}
	ok, _ = r.capacity.answers.tryTake(n)
	if ok {
		r.answer += n
	}
	return ok
}

// tryReserveRead reserves n bytes of values for the answer to a read, without waiting. What
// awaitRead has reserved counts.
func (r *reservation) tryReserveRead(n int) (ok bool) {
	if n <= smallBytes || n <= r.answer {
		return true
	}
	if ok, _ = r.capacity.answers.tryGrow(r.answer, n-r.answer, r.capacity.answersForWrites()); ok {
		r.answer = n
	}
	return ok
}

// awaitRead waits until it has reserved n bytes of values, or until ctx ends. The caller must not
// keep the values meanwhile, because nothing would count them. It reads them again afterwards.
func (r *reservation) awaitRead(ctx context.Context, n int) (ok bool) {
	r.releaseAnswer()
	if ok = r.capacity.answers.takeLeaving(ctx, n, r.capacity.answersForWrites()); ok {
		r.answer = n
	}
	return ok
}

// answersForWrites returns how many bytes of the answers the reads must leave free.
func (c *capacity) answersForWrites() int { return c.answers.size / 4 }

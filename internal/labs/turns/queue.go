package turns

import "sync"

// Queue holds the goroutines that are waiting for one lock. They get the lock in the order of their arrival, so a
// waiting writer also holds up later readers, as it does with a [sync.RWMutex]. The zero value is an empty queue.
type Queue struct {
	first *waiter // a list and not a slice, so that locks stay comparable
}

type waiter struct {
	try  func() bool
	next *waiter

	// The goroutine blocks on a mutex and not on a channel, so that the report of a deadlock speaks of a lock.
	asleep sync.Mutex
}

// Acquire blocks until the caller holds the queue's lock. try must acquire that lock if it is free, and not block.
func (q *Queue) Acquire(try func() bool) {
	mu.Lock()
	if q.first == nil && try() {
		mu.Unlock()
		return
	}
	w := &waiter{try: try}
	w.asleep.Lock()
	end := &q.first
	for *end != nil {
		end = &(*end).next
	}
	*end = w
	waiting++
	mu.Unlock()
	w.asleep.Lock() // until Release has acquired the lock for this goroutine
}

// TryAcquire is like [Queue.Acquire], but reports false instead of blocking. That counts as waiting, because the caller
// may be polling the lock.
func (q *Queue) TryAcquire(try func() bool) bool {
	mu.Lock()
	defer mu.Unlock()
	if q.first == nil && try() {
		return true
	}
	refusals++
	return false
}

// Release calls unlock, and passes the lock on to the goroutines at the head of the queue. It lets them run before it
// returns, which exposes a caller that releases the lock too early.
func (q *Queue) Release(unlock func()) {
	mu.Lock()
	unlock()
	passedOn := false
	for w := q.first; w != nil && w.try(); w = w.next {
		q.first, passedOn = w.next, true
		waiting--
		w.asleep.Unlock()
	}
	// If a goroutine is in Settle, the caller is one of those that it is waiting for, and must not wait for itself.
	stepAside := passedOn && unfinished > 0 && settling == 0
	mu.Unlock()
	if stepAside {
		Settle()
	}
}

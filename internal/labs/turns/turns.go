// Package turns lets a check decide how the goroutines of a student's service interleave, so that the check's result
// does not depend on timing.
//
// A check starts a second goroutine with [Meanwhile], and continues once that goroutine has returned or is waiting for a
// lock. The check can tell, because labs are compiled with package internal/labs/sync, whose locks each have a [Queue].
// The student's code may not start goroutines of its own; see [Go].
package turns

import (
	"runtime"
	"sync"
	"time"

	"raftkv/internal/parttest"
)

// Only a lock reports that a goroutine is waiting. Any other wait, such as one for a channel, looks like a pause, and
// counts as a wait for a lock once it has lasted for patience.
const (
	patience = 2 * time.Second
	nap      = 5 * time.Millisecond
)

var (
	mu         sync.Mutex
	unfinished int // how many functions of Meanwhile have not returned
	settling   int // how many goroutines are in Settle
	waiting    int // how many goroutines are in the queues of all locks
	refusals   int // how many calls of TryAcquire have failed so far
)

// Meanwhile runs f in another goroutine, until f returns or waits for a lock. The channel is closed when f has returned.
// When that lock is released, f continues first, again until it returns or waits.
func Meanwhile(f func()) <-chan struct{} {
	// With one thread, a busy machine that holds up one goroutine holds up all the others too.
	runtime.GOMAXPROCS(1)
	done := make(chan struct{})
	locked(func() { unfinished++ })
	go func() {
		f()
		locked(func() {
			unfinished--
			close(done)
		})
	}()
	Settle()
	return done
}

// Settle returns when each function of [Meanwhile] has returned or is waiting for a lock.
func Settle() {
	var earlierRefusals int
	locked(func() { settling, earlierRefusals = settling+1, refusals })
	defer locked(func() { settling-- })
	// Counting naps instead of reading the clock means that a stall of the machine uses up only one of them. The same
	// goes for a print that blocks, because Nap waits for it.
	for range patience / nap {
		yield()
		var settled bool
		locked(func() { settled = waiting >= unfinished || refusals > earlierRefusals })
		if settled {
			break
		}
		parttest.Nap(nap)
	}
}

// yield lets the other goroutines run. One call of Gosched is not enough, because the scheduler occasionally picks
// the caller again.
func yield() {
	for range 3 {
		runtime.Gosched()
	}
}

func locked(f func()) {
	mu.Lock()
	defer mu.Unlock()
	f()
}

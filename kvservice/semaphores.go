package kvservice

import (
	"context"
	"sync"
)

// slots is a semaphore.
type slots chan struct{}

// take takes a slot without blocking. It returns false if no slot is free.
func (s slots) take() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s slots) release() { <-s }

// byteBudget is a semaphore that counts bytes. A request for more than the whole budget succeeds if no
// other request holds any bytes, because otherwise it could never succeed.
type byteBudget struct {
	size int

	mu    sync.Mutex
	used  int
	freed chan struct{} // closed at the next release; nil if no request waits for it
}

// tryTake takes n bytes without blocking. If they are not free, ok is false, and the caller can try
// again when the returned channel is closed.
func (b *byteBudget) tryTake(n int) (ok bool, freed <-chan struct{}) { return b.tryGrow(0, n, 0) }

// tryGrow is like tryTake, for a caller that already holds some bytes of the budget. The parameter has
// is their number. tryGrow succeeds only if the number of bytes in spare stays free for other callers,
// or if no other caller holds any bytes.
func (b *byteBudget) tryGrow(has, n, spare int) (ok bool, freed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used == has || b.used+n+spare <= b.size {
		b.used += n
		return true, nil
	}
	if b.freed == nil {
		b.freed = make(chan struct{})
	}
	return false, b.freed
}

// take waits until n bytes are free. It returns false if ctx ends first.
func (b *byteBudget) take(ctx context.Context, n int) bool { return b.takeLeaving(ctx, n, 0) }

// takeLeaving is like take, but waits until the number of bytes in spare also stays free for other
// callers.
func (b *byteBudget) takeLeaving(ctx context.Context, n, spare int) bool {
	for {
		ok, freed := b.tryGrow(0, n, spare)
		if ok {
			return true
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return false
		}
	}
}

func (b *byteBudget) release(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= n
	if b.freed != nil {
		close(b.freed)
		b.freed = nil
	}
}

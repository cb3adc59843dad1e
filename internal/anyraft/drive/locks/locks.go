// Package locks replaces package sync in the copy of the tested code.
//
// Virtual time passes only while all goroutines are blocked, and package synctest does not count a
// goroutine that waits for a sync.Mutex as blocked. So a sleep or an RPC under a contended lock would
// stop the clock for ever. The locks of this package wait on a channel, which synctest does count.
package locks

import "sync"

// The types of package sync that need no change.
type (
	Cond      = sync.Cond
	Locker    = sync.Locker
	Map       = sync.Map
	Once      = sync.Once
	WaitGroup = sync.WaitGroup
)

// Pool is a [sync.Pool] that keeps nothing, which the contract of a pool allows. Each server runs in
// its own synctest bubble, an isolated group of goroutines. A real pool could pass a timer or a
// channel from one bubble to another, and then package synctest would panic.
type Pool struct{ New func() any }

// Get returns a new value, or nil if p.New is nil.
func (p *Pool) Get() any {
	if p.New == nil {
		return nil
	}
	return p.New()
}

// Put drops the value.
func (p *Pool) Put(any) {}

// NewCond is [sync.NewCond].
func NewCond(l Locker) *Cond { return sync.NewCond(l) }

// OnceFunc is [sync.OnceFunc].
func OnceFunc(f func()) func() { return sync.OnceFunc(f) }

// OnceValue is [sync.OnceValue].
func OnceValue[T any](f func() T) func() T { return sync.OnceValue(f) }

// OnceValues is [sync.OnceValues].
func OnceValues[A, B any](f func() (A, B)) func() (A, B) { return sync.OnceValues(f) }

// Observer is told about each lock operation, in the goroutine that makes it. It is nil unless a
// key/value service is tested, and must be set before the servers start.
var Observer interface {
	// Locking is called before Lock or RLock with wait true, and after a successful TryLock or TryRLock
	// with wait false.
	Locking(wait bool)
	// Unlocked is called after Unlock or RUnlock.
	Unlocked()
}

// Mutex is [sync.Mutex].
type Mutex struct{ rw RWMutex }

// Lock waits until the lock is free, and takes it.
func (m *Mutex) Lock() { m.rw.Lock() }

// TryLock takes the lock if it is free.
func (m *Mutex) TryLock() bool { return m.rw.TryLock() }

// Unlock frees the lock.
func (m *Mutex) Unlock() { m.rw.Unlock() }

// RWMutex is [sync.RWMutex]. Goroutines get the lock in the order in which they ask.
type RWMutex struct {
	guard   sync.Mutex
	holders int // the number of readers, or -1 (the constant writer) if a writer holds the lock
	queue   []waiter
}

const writer = -1

type waiter struct {
	kind  int // -1 (the constant writer) for a writer, or 1 for a reader
	ready chan struct{}
}

func (m *RWMutex) fits(kind int) bool { return m.holders == 0 || kind > 0 && m.holders > 0 }

func (m *RWMutex) take(kind int, wait bool) bool {
	if Observer != nil && wait {
		Observer.Locking(true)
	}
	m.guard.Lock()
	free := len(m.queue) == 0 && m.fits(kind)
	if free {
		m.holders += kind
	}
	if free || !wait {
		m.guard.Unlock()
		if Observer != nil && free && !wait {
			Observer.Locking(false)
		}
		return free
	}
	ready := make(chan struct{})
	m.queue = append(m.queue, waiter{kind, ready})
	m.guard.Unlock()
	<-ready
	return true
}

func (m *RWMutex) free(kind int) {
	m.guard.Lock()
	if m.holders*kind <= 0 {
		m.guard.Unlock()
		panic("sync: unlock of unlocked mutex")
	}
	m.holders -= kind
	for len(m.queue) > 0 && m.fits(m.queue[0].kind) {
		m.holders += m.queue[0].kind
		close(m.queue[0].ready)
		m.queue = m.queue[1:]
	}
	m.guard.Unlock()
	if Observer != nil {
		Observer.Unlocked()
	}
}

// Lock takes the lock for writing.
func (m *RWMutex) Lock() { m.take(writer, true) }

// TryLock takes the lock for writing if it is free.
func (m *RWMutex) TryLock() bool { return m.take(writer, false) }

// Unlock undoes Lock.
func (m *RWMutex) Unlock() { m.free(writer) }

// RLock takes the lock for reading.
func (m *RWMutex) RLock() { m.take(1, true) }

// TryRLock takes the lock for reading if no writer has it or waits for it.
func (m *RWMutex) TryRLock() bool { return m.take(1, false) }

// RUnlock undoes RLock.
func (m *RWMutex) RUnlock() { m.free(1) }

// RLocker returns a Locker that calls RLock and RUnlock.
func (m *RWMutex) RLocker() Locker { return reader{m} }

type reader struct{ m *RWMutex }

func (r reader) Lock()   { r.m.RLock() }
func (r reader) Unlock() { r.m.RUnlock() }

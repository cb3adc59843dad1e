// Package virtual has the clock and the network of both test worlds: package rafttest, and the
// simulator in internal/sim. There are three types here:
//
//   - [Clock] has the time, and the events that are still to come.
//   - [Network] says which servers can reach each other.
//   - [Link] has the faults and delays from one server to another.
//
// Nothing here is random. Each world draws its own timeouts, delays and faults from its seed.
package virtual

import (
	"slices"
	"sort"
	"time"
)

// Clock jumps from one event to the next. Of two events at one time, the one that was
// scheduled first happens first. The zero value is at time 0 and has no events.
type Clock[T any] struct {
	now    time.Duration
	events []event[T] // the next one is at the end
}

type event[T any] struct {
	at   time.Duration
	what T
}

// Now returns the time since the start.
func (c *Clock[T]) Now() time.Duration { return c.now }

// Schedule adds an event. at must not be in the past.
func (c *Clock[T]) Schedule(at time.Duration, what T) {
	i := sort.Search(len(c.events), func(i int) bool { return c.events[i].at <= at })
	c.events = slices.Insert(c.events, i, event[T]{at, what})
}

// ScheduleFirst adds an event that happens now, before all others.
func (c *Clock[T]) ScheduleFirst(what T) { c.events = append(c.events, event[T]{c.now, what}) }

// Events is an iterator over the events, in the order in which they happen.
func (c *Clock[T]) Events(yield func(T) bool) {
	for _, e := range slices.Backward(c.events) {
		if !yield(e.what) {
			return
		}
	}
}

// Cancel removes the events for which match returns true.
func (c *Clock[T]) Cancel(match func(T) bool) {
	c.events = slices.DeleteFunc(c.events, func(e event[T]) bool { return match(e.what) })
}

// Step moves the time to the next event, removes the event and returns it. There must be one.
func (c *Clock[T]) Step() T {
	next := c.events[len(c.events)-1]
	c.events, c.now = c.events[:len(c.events)-1], next.at
	return next.what
}

// SkipTo moves the time forward. It drops the events before that time.
func (c *Clock[T]) SkipTo(at time.Duration) {
	for len(c.events) > 0 && c.events[len(c.events)-1].at < at {
		c.Step()
	}
	c.now = max(c.now, at)
}

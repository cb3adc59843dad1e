package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"raftkv/internal/bench/peers/internal/contender"
	"raftkv/kvclient/load"
)

const (
	betweenPuts = 100 * time.Millisecond // so that all watchers wait again
	warmPuts    = 5                      // are not counted: the watchers are still connecting
)

// watches is how long watchers have waited for puts.
type watches struct {
	Contender string
	Watchers  int
	Puts      int

	P50Millis     float64 // of all watchers
	LastP50Millis float64 // of the last watcher of each put
	LastP99Millis float64
}

// watches measures the time from a put to the watchers of its key, on each contender that has watches.
func (h *harness) watches(ctx context.Context) error {
	if h.options.watchers < 1 {
		return errors.New("--watchers must be 1 or more")
	}
	for _, name := range list(h.options.contenders) {
		if c, err := contender.Named(name); err == nil && c.Watch == nil {
			continue
		}
		w, err := h.watchesOf(ctx, name)
		if err != nil {
			return fmt.Errorf("watches of %s: %w", name, err)
		}
		h.results.Watches = append(h.results.Watches, w)
		h.say("%-16s %d watchers: median %.2f ms, the last one %.2f ms", name, w.Watchers, w.P50Millis, w.LastP50Millis)
	}
	return nil
}

func (h *harness) watchesOf(ctx context.Context, name string) (watches, error) {
	c, err := h.up(ctx, name)
	if err != nil {
		return watches{}, err
	}
	defer c.down()
	leader, err := c.leader(ctx)
	if err != nil {
		return watches{}, err
	}
	watcher, err := c.Watch(c.place, leader)
	if err != nil {
		return watches{}, err
	}
	defer watcher.Close()
	ctx, stop := context.WithTimeout(ctx, h.options.seconds+time.Minute)
	defer stop()
	all, last, err := timeWatchers(ctx, watcher, h.options.watchers, h.options.seconds)
	if err != nil {
		return watches{}, err
	}
	slices.Sort(all)
	slices.Sort(last)
	return watches{
		Contender: name, Watchers: h.options.watchers, Puts: len(last), P50Millis: millis(load.Percentile(all, 50)),
		LastP50Millis: millis(load.Percentile(last, 50)), LastP99Millis: millis(load.Percentile(last, 99)),
	}, nil
}

// timeWatchers makes one put after the other for the duration. It returns how long each watcher has
// waited for each put, and how long the last one has.
func timeWatchers(ctx context.Context, w contender.Watcher, watchers int, duration time.Duration) (all, last []time.Duration, err error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	arrivals := make(chan time.Time, watchers)
	for range watchers {
		go func() { fail(w.Watch(ctx, func(string) { arrivals <- time.Now() })) }()
	}
	var end time.Time
	for n := 0; n <= warmPuts || time.Now().Before(end); n++ {
		began := time.Now()
		if err := w.Put(ctx, strconv.Itoa(n)); err != nil {
			return nil, nil, err
		}
		waited := make([]time.Duration, watchers)
		for i := range waited {
			select {
			case at := <-arrivals:
				waited[i] = at.Sub(began)
			case <-ctx.Done():
				return nil, nil, context.Cause(ctx)
			}
		}
		if n < warmPuts {
			end = time.Now().Add(duration)
		} else {
			all, last = append(all, waited...), append(last, slices.Max(waited))
		}
		if err := pause(ctx, betweenPuts); err != nil {
			return nil, nil, err
		}
	}
	return all, last, nil
}

package main

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"raftkv/internal/bench/peers/internal/contender"
	"raftkv/kvclient/load"
)

const (
	betweenPuts = 100 * time.Millisecond // long enough for all watchers to be waiting again
	warmPuts    = 5                      // the first puts are not counted, because the watchers are still connecting
)

// watches has the latencies from a put until its watchers are notified.
type watches struct {
	Contender string
	Watchers  int
	Separate  bool // true if each watcher has its own client; false if all share one client
	Puts      int

	P50Millis     float64 // the median over all watchers and all puts
	LastP50Millis float64 // the median, over all puts, of the latency of the slowest watcher
	LastP99Millis float64
}

func (w watches) clients() string {
	if w.Separate {
		return "one for each watcher"
	}
	return "one for all"
}

// watches measures the time from a put to the watchers of its key, on each contender that has watches.
func (h *harness) watches(ctx context.Context) error {
	return h.watchesOn(ctx, list(h.options.contenders), h.options.seconds)
}

func (h *harness) watchesOn(ctx context.Context, names []string, duration time.Duration) error {
	if h.options.watchers < 1 {
		return errors.New("--watchers must be 1 or more")
	}
	for _, name := range names {
		if c, err := contender.Named(name); err == nil && c.Watch == nil {
			continue
		}
		for _, separate := range []bool{false, true} {
			h.attempt(ctx, "watches of "+name, func() error {
				w, err := h.watchesOf(ctx, name, separate, duration)
				if err != nil {
					return err
				}
				h.results.Watches = append(h.results.Watches, w)
				h.say("%-16s %d watchers, clients: %s: median %.1f ms, the last one %.1f ms", name, w.Watchers, w.clients(), w.P50Millis, w.LastP50Millis)
				return nil
			})
		}
	}
	return nil
}

func (h *harness) watchesOf(ctx context.Context, name string, separate bool, duration time.Duration) (watches, error) {
	c, err := h.up(ctx, name)
	if err != nil {
		return watches{}, err
	}
	defer c.down()
	leader, err := c.leader(ctx)
	if err != nil {
		return watches{}, err
	}
	writer, err := c.Watch(c.place, leader)
	if err != nil {
		return watches{}, err
	}
	defer writer.Close()
	watchers := slices.Repeat([]contender.Watcher{writer}, h.options.watchers)
	for i := 0; separate && i < len(watchers); i++ {
		if watchers[i], err = c.Watch(c.place, leader); err != nil {
			return watches{}, err
		}
		defer watchers[i].Close()
	}
	ctx, stop := context.WithTimeout(ctx, duration+time.Minute)
	defer stop()
	all, last, err := timeWatchers(ctx, writer, watchers, duration)
	if err != nil {
		return watches{}, err
	}
	slices.Sort(all)
	slices.Sort(last)
	return watches{
		Contender: name, Watchers: h.options.watchers, Separate: separate, Puts: len(last), P50Millis: millis(load.Percentile(all, 50)),
		LastP50Millis: millis(load.Percentile(last, 50)), LastP99Millis: millis(load.Percentile(last, 99)),
	}, nil
}

// timeWatchers sends one put after another for the duration. It returns the latency of each watcher
// for each put, and the latency of the slowest watcher for each put.
func timeWatchers(ctx context.Context, writer contender.Watcher, watchers []contender.Watcher, duration time.Duration) (all, last []time.Duration, err error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	arrivals := make(chan time.Time, len(watchers))
	for _, w := range watchers {
		go func() { fail(w.Watch(ctx, func(string) { arrivals <- time.Now() })) }()
	}
	var end time.Time
	for n := 0; n <= warmPuts || time.Now().Before(end); n++ {
		began := time.Now()
		if err := writer.Put(ctx, strconv.Itoa(n)); err != nil {
			return nil, nil, err
		}
		waited := make([]time.Duration, len(watchers))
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

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// pageDefaults are the flag defaults of the command `bench page`, which measures the figures for
// docs/performance.md. They differ from the usual defaults so that the command ends within 50
// minutes.
var pageDefaults = map[string]string{
	"contenders":   "etcd,raftkv,raftkv-tls",
	"requests":     "put@1/64/256,put-json@64,get@64,shared@256,transfer@64,hot@64,batch@16,batch-json@16", // batches come last, because the snapshots that they cause would slow the next measurement
	"seconds":      "1500ms",
	"long-seconds": "15s",
	"failover":     "etcd,hashi-wal,dragon,raftkv",
	"kills":        "3",
	"after":        "500ms",
	"scale":        "--seconds 3s --sizes 100000,2000000,10000000 --remembered 250000 large expiry idempotency growth",
	"limit":        "50m",
}

// part is one group of measurements of `bench page`.
type part struct {
	name    string
	measure func(context.Context) error
}

// parts returns the parts in the order in which they run. The measurement of the largest store comes
// last, so that it is the only one to be cut short if the time of --limit runs out.
func (h *harness) parts() []part {
	return []part{
		{"disk", h.disk},
		{"loopback", h.rates},
		{"pairs", h.libraries},
		{"1ms", h.apart(time.Millisecond)},
		{"20ms", h.apart(20 * time.Millisecond)},
		// The watched key gets one put every 100 ms, so a run of the usual length has too few puts for a steady median.
		{"watches", func(ctx context.Context) error { return h.watchesOn(ctx, list("etcd,raftkv"), 20*h.options.seconds) }},
		{"failover", h.failover},
		{"scale", h.scale},
	}
}

// page returns a function for each part that --parts names, or for all parts if the flag is empty.
func (h *harness) page() ([]func(context.Context) error, error) {
	var known []string
	for _, p := range h.parts() {
		known = append(known, p.name)
	}
	chosen := known
	if h.options.parts != "" {
		chosen = list(h.options.parts)
	}
	var steps []func(context.Context) error
	for _, name := range chosen {
		i := slices.Index(known, name)
		if i < 0 {
			return nil, fmt.Errorf("page has no part %q; there are %s", name, strings.Join(known, ", "))
		}
		steps = append(steps, func(ctx context.Context) error {
			began := time.Now()
			err := h.parts()[i].measure(ctx)
			h.say("part %s took %v", name, time.Since(began).Round(time.Second))
			return err
		})
	}
	return steps, nil
}

// libraries compares our library with each other one on loopback, in alternating turns as in
// pairs.go.
func (h *harness) libraries(ctx context.Context) error {
	h.pairsOf(ctx, race{
		contenders: list("machine-clone,hashi-wal-calm,dragon"),
		kinds:      []kind{{"put", 1, false}, {"put", 64, false}, {"put", 256, false}, {"get", 64, false}, {"batch", 16, false}},
	}, h.options.longSeconds)
	return nil
}

// apart returns a part that measures the throughput of the four systems with this round-trip time
// between their servers.
func (h *harness) apart(roundTrip time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		h.ratesOf(ctx, race{
			contenders: list("etcd,hashi-wal-calm,dragon,raftkv"),
			kinds: []kind{
				{"put", 1, false}, {"put", 64, false}, {"get", 64, false},
				{"put", 64, true}, {"get", 64, true},
				{shared, 256, false}, {"batch", 16, false},
			},
			roundTrip: roundTrip,
		})
		return nil
	}
}

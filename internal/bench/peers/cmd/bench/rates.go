package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/internal/bench/peers/internal/fleet"
	"raftkv/internal/bench/peers/internal/requests"
	"raftkv/kvclient/load"
)

// shared asks for puts through one client of the system's own.
const shared = "shared"

// requestTimeout bounds a try of a request in rates.
const requestTimeout = 5 * time.Second

// errLate says that nothing failed, but nothing was ready either.
var errLate = errors.New("all of them took longer; give more --seconds")

// kind is requests of one kind from so many clients.
type kind struct {
	name    string // an Op, or shared
	clients int
}

func (k kind) op() requests.Op {
	if k.name == shared {
		return requests.Put
	}
	return requests.Op(k.name)
}

// parseKinds reads a list such as put@1/64,get@64.
func parseKinds(requests string) ([]kind, error) {
	var kinds []kind
	for _, item := range list(requests) {
		name, counts, ok := strings.Cut(item, "@")
		if !ok || !slices.Contains([]string{"put", "get", "batch", "transfer", "hot", shared}, name) {
			return nil, fmt.Errorf("%q is no request; give put, get, batch, transfer, hot or shared, and clients: put@1/64", item)
		}
		for count := range strings.SplitSeq(counts, "/") {
			clients, err := strconv.Atoi(count)
			if err != nil {
				return nil, fmt.Errorf("%q: %w", item, err)
			}
			kinds = append(kinds, kind{name, clients})
		}
	}
	return kinds, nil
}

// rates goes round the contenders, each with a fresh cluster, and again. Each round
// begins with another one. So what the machine does meanwhile falls on all of them alike.
func (h *harness) rates(ctx context.Context) error {
	kinds, err := parseKinds(h.options.requests)
	if err != nil {
		return err
	}
	for round := range h.options.rounds {
		for _, name := range rotated(list(h.options.contenders), round) {
			if err := h.round(ctx, round+1, name, kinds); err != nil {
				return err
			}
		}
	}
	return nil
}

// rotated returns the names with the first n at the end.
func rotated(names []string, n int) []string {
	n %= len(names)
	return slices.Concat(names[n:], names[:n])
}

// takes reports whether a contender knows a kind of requests.
func (c *cluster) takes(k kind) bool {
	return (k.name != shared || c.Shared != nil) && slices.Contains(c.Ops, k.op())
}

func (h *harness) round(ctx context.Context, number int, name string, kinds []kind) error {
	c, err := h.up(ctx, name)
	if err != nil {
		return err
	}
	defer c.down()
	for _, k := range kinds {
		if !c.takes(k) {
			continue
		}
		r, err := h.rate(ctx, c, k, h.options.seconds)
		if err != nil {
			return err
		}
		r.Round = number
		h.results.Rates = append(h.results.Rates, r)
		h.say("round %d  %s", number, r)
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// rate is one run against a cluster.
func (h *harness) rate(ctx context.Context, c *cluster, k kind, duration time.Duration) (rate, error) {
	leader, err := c.leader(ctx)
	if err != nil {
		return rate{}, err
	}
	s, err := dial(c, k, leader)
	if err != nil {
		return rate{}, err
	}
	defer s.Close()
	var servers, leaders, client, machine [2]time.Duration
	at := func(i int) {
		servers[i], leaders[i], client[i], machine[i] = c.fleet.CPU(), c.fleet.CPUOf(leader), fleet.OwnCPU(), fleet.MachineCPU()
	}
	requested := requests.New(s, k.op(), k.clients, h.options.keys, h.options.valueBytes)
	requested.Run(ctx, h.options.warm)
	at(0)
	result := requested.Run(ctx, duration)
	at(1)
	if len(result.Latencies) == 0 {
		_, last := requested.Errors()
		return rate{}, fmt.Errorf("%s answered no %s of %d clients in %v: %w", c.Name, k.name, k.clients, duration,
			cmp.Or(last, ctx.Err(), errLate))
	}
	thousands := float64(len(result.Latencies)) / 1000
	r := rate{
		Contender: c.Name, Request: k.name, Clients: k.clients,
		PerSecond: result.Throughput(),
		P50Millis: millis(load.Percentile(result.Latencies, 50)), P99Millis: millis(load.Percentile(result.Latencies, 99)),
		ServerCPU: (servers[1] - servers[0]).Seconds() / thousands,
		LeaderCPU: (leaders[1] - leaders[0]).Seconds() / thousands,
		ClientCPU: (client[1] - client[0]).Seconds() / thousands,
		Others:    (machine[1] - machine[0] - (servers[1] - servers[0]) - (client[1] - client[0])).Seconds() / result.Elapsed.Seconds(),
	}
	r.Errors, r.LastError = tries(requested)
	return r, nil
}

// tries returns how many tries of a load have failed, and one of the errors.
func tries(l *requests.Load) (failed int, last string) {
	failed, err := l.Errors()
	if err != nil {
		last = err.Error()
	}
	return failed, last
}

func dial(c *cluster, k kind, leader int) (requests.Session, error) {
	if k.name == shared {
		return c.Shared(c.place, requestTimeout)
	}
	return c.Dial(c.place, k.clients, leader, requestTimeout)
}

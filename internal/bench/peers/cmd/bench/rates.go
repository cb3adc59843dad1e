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

	"raftkv/internal/bench/peers/internal/contender"
	"raftkv/internal/bench/peers/internal/fleet"
	"raftkv/internal/bench/peers/internal/requests"
	"raftkv/kvclient/load"
)

// shared asks for puts through one client of the system's own.
const shared = "shared"

// documents, after put or batch, asks for JSON documents as values.
const documents = "-json"

// requestTimeout bounds a try of a request in rates.
const requestTimeout = 5 * time.Second

// errLate says that nothing failed, but nothing was ready either.
var errLate = errors.New("all of them took longer; give more --seconds")

// kind is requests of one kind from so many clients.
type kind struct {
	name     string // an Op, or shared
	clients  int
	follower bool // they go to a follower, not to the leader
}

// label is the name, and where the requests go if that is not the leader.
func (k kind) label() string {
	if k.follower {
		return k.name + " at a follower"
	}
	return k.name
}

func (k kind) String() string { return fmt.Sprintf("%s, %d clients", k.label(), k.clients) }

func (k kind) op() requests.Op {
	if k.name == shared {
		return requests.Put
	}
	return requests.Op(strings.TrimSuffix(k.name, documents))
}

// newLoad returns the requests of a kind on a new session.
func (h *harness) newLoad(s requests.Session, k kind) *requests.Load {
	op := k.op()
	if op == requests.Get {
		op = requests.Find // a get that finds nothing is cheaper, so it must not count
	}
	l := requests.New(s, op, k.clients, h.options.keys, h.options.valueBytes)
	l.Documents = strings.HasSuffix(k.name, documents)
	return l
}

// fillFor puts every key before a cluster's first gets, and with --filled before any of its requests.
func (h *harness) fillFor(ctx context.Context, c *cluster, k kind, leader int) error {
	if c.filled || k.op() != requests.Get && !h.options.filled {
		return nil
	}
	op := requests.Batch
	if h.options.valueBytes*requests.BatchSize > 1<<20 { // too large for one request to etcd
		op = requests.Put
	}
	s, err := c.Dial(c.place, fillClients[op], leader, requestTimeout)
	if err != nil {
		return err
	}
	defer s.Close()
	requests.New(s, op, fillClients[op], h.options.keys, h.options.valueBytes).Fill(ctx)
	c.filled = true
	return pause(ctx, time.Second) // the puts can have started a snapshot
}

// parseKinds reads a list such as put@1/64,get@64.
func parseKinds(requests string) ([]kind, error) {
	var kinds []kind
	for _, item := range list(requests) {
		name, counts, ok := strings.Cut(item, "@")
		if !ok || !slices.Contains([]string{"put", "get", "batch", "put" + documents, "batch" + documents, "transfer", "hot", shared}, name) {
			return nil, fmt.Errorf("%q is no request; give put, get, batch, put-json, batch-json, transfer, hot or shared, and clients: put@1/64", item)
		}
		for count := range strings.SplitSeq(counts, "/") {
			clients, err := strconv.Atoi(count)
			if err != nil || clients < 1 {
				return nil, fmt.Errorf("%q: the number of clients must be 1 or more", item)
			}
			kinds = append(kinds, kind{name: name, clients: clients})
		}
	}
	return kinds, nil
}

// race is who gets which requests, over which distance.
type race struct {
	contenders []string
	kinds      []kind
	roundTrip  time.Duration
}

// race returns the race that the flags ask for.
func (o *options) race() (race, error) {
	kinds, err := parseKinds(o.requests)
	if err != nil {
		return race{}, err
	}
	if o.roundTrip < 0 {
		return race{}, fmt.Errorf("invalid --round-trip %v; use for example 20ms", o.roundTrip)
	}
	r := race{contenders: list(o.contenders), roundTrip: o.roundTrip}
	for _, name := range r.contenders {
		if _, err := contender.Named(name); err != nil {
			return race{}, err
		}
	}
	for _, at := range list(o.at) {
		if at != "leader" && at != "follower" {
			return race{}, fmt.Errorf("invalid --at %q; use leader, follower or leader,follower", o.at)
		}
		for _, k := range kinds {
			k.follower = at == "follower"
			r.kinds = append(r.kinds, k)
		}
	}
	return r, nil
}

func (h *harness) rates(ctx context.Context) error {
	r, err := h.options.race()
	if err == nil {
		h.ratesOf(ctx, r)
	}
	return err
}

// ratesOf goes round the contenders, each with a fresh cluster, and again. Each round
// begins with another one. So what the machine does meanwhile falls on all of them alike.
func (h *harness) ratesOf(ctx context.Context, r race) {
	for round := range h.options.rounds {
		for _, name := range rotated(r.contenders, round) {
			h.attempt(ctx, fmt.Sprintf("rates of %s, round trip %v", name, r.roundTrip), func() error { return h.round(ctx, round+1, name, r) })
		}
	}
}

// rotated returns the names with the first n at the end.
func rotated(names []string, n int) []string {
	n %= len(names)
	return slices.Concat(names[n:], names[:n])
}

// takes reports whether a contender knows a kind of requests. A shared client chooses its server
// itself, so it cannot be sent to a follower.
func (c *cluster) takes(k kind) bool {
	if k.follower && (c.LeaderOnly || k.name == shared) {
		return false
	}
	return (k.name != shared || c.Shared != nil) && slices.Contains(c.Ops, k.op())
}

func (h *harness) round(ctx context.Context, number int, name string, of race) error {
	c, err := h.upWith(ctx, name, setup{roundTrip: of.roundTrip})
	if err != nil {
		return err
	}
	defer c.down()
	for _, k := range of.kinds {
		if !c.takes(k) {
			h.say("round %d  %-16s takes no %s", number, name, k.label())
			continue
		}
		h.attempt(ctx, fmt.Sprintf("rate of %s, round trip %v, %v", name, of.roundTrip, k), func() error {
			r, err := h.rate(ctx, c, k, h.options.seconds)
			if err != nil {
				return err
			}
			r.Round = number
			h.results.Rates = append(h.results.Rates, r)
			h.say("round %d  %s", number, r)
			return nil
		})
	}
	return nil
}

// rate is one run against a cluster.
func (h *harness) rate(ctx context.Context, c *cluster, k kind, duration time.Duration) (rate, error) {
	leader, err := c.leader(ctx)
	if err != nil {
		return rate{}, err
	}
	if err := h.fillFor(ctx, c, k, leader); err != nil {
		return rate{}, err
	}
	s, err := dial(c, k, leader)
	if err != nil {
		return rate{}, err
	}
	defer s.Close()
	var servers, leaders, client, relay, machine [2]time.Duration
	at := func(i int) {
		servers[i], leaders[i], client[i], machine[i] = c.fleet.CPU(), c.fleet.CPUOf(leader), fleet.OwnCPU(), fleet.MachineCPU()
		relay[i] = c.relay.CPU()
	}
	requested := h.newLoad(s, k)
	requested.Run(ctx, h.options.warm)
	at(0)
	result := requested.Run(ctx, duration)
	at(1)
	if len(result.Latencies) == 0 {
		_, last := requested.Errors()
		return rate{}, fmt.Errorf("%s answered no %s of %d clients in %v: %w", c.Name, k.name, k.clients, duration,
			cmp.Or(last, ctx.Err(), errLate))
	}
	if err := cmp.Or(ctx.Err(), c.checkDistance(k, requested.Times()), c.checkLeader(ctx, leader)); err != nil {
		return rate{}, err
	}
	thousands := float64(len(result.Latencies)) / 1000
	r := rate{
		Contender: c.Name, Request: k.name, Clients: k.clients, AtFollower: k.follower,
		RoundTripMillis: millis(c.roundTrip), MeasuredMillis: millis(c.measured),
		PerSecond: result.Throughput(),
		P50Millis: millis(load.Percentile(result.Latencies, 50)), P99Millis: millis(load.Percentile(result.Latencies, 99)),
		MaxMillis:  millis(slices.Max(result.Latencies)),
		ServerCPU:  (servers[1] - servers[0]).Seconds() / thousands,
		LeaderCPU:  (leaders[1] - leaders[0]).Seconds() / thousands,
		ClientCPU:  (client[1] - client[0]).Seconds() / thousands,
		RelayCores: (relay[1] - relay[0]).Seconds() / result.Elapsed.Seconds(),
		Others:     (machine[1] - machine[0] - (servers[1] - servers[0]) - (client[1] - client[0])).Seconds() / result.Elapsed.Seconds(),
	}
	r.Others -= r.RelayCores
	r.Errors, r.LastError = tries(requested)
	return r, nil
}

// checkLeader fails if another node leads now. Then the requests did not go where the table says,
// which matters with a distance.
func (c *cluster) checkLeader(ctx context.Context, was int) error {
	if c.roundTrip == 0 {
		return nil
	}
	leader, err := c.leader(ctx)
	if err == nil && leader != was {
		return fmt.Errorf("%s changed its leader during the run", c.Name)
	}
	return err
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
	asked := leader
	if k.follower {
		asked = (leader + 1) % nodes // after an error, the clients ask the other follower
	}
	return c.Dial(c.place, k.clients, asked, requestTimeout)
}

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"raftkv/internal/bench/peers/internal/requests"
)

// turn is how long one contender of a pair has the load. It is short, so that both meet the same
// noise of the machine.
const turn = 150 * time.Millisecond

// pair is one contender divided by another, for one kind of requests.
type pair struct {
	First, Second string
	Request       string
	Clients       int
	Turns         int
	Rate, CPU     ratio // CPU is that of the servers for a request
}

// ratio is a geometric mean. With a confidence of 95 %, the true value differs by at most Margin.
type ratio struct{ Mean, Margin float64 }

func (r ratio) String() string { return fmt.Sprintf("%.2f ± %.2f", r.Mean, r.Margin) }

func ratioOf(samples []float64) ratio {
	n := float64(len(samples))
	var mean, squares float64
	for _, s := range samples {
		mean += math.Log(s) / n
	}
	for _, s := range samples {
		squares += (math.Log(s) - mean) * (math.Log(s) - mean)
	}
	const twoDeviations = 1.96
	margin := twoDeviations * math.Sqrt(squares/max(n-1, 1)/n)
	return ratio{math.Exp(mean), math.Exp(mean+margin) - math.Exp(mean)}
}

// pairs compares the first contender with each other one. Both clusters run, and get the load in
// turns. That shows a difference of a few per cent, which rates cannot. What a cluster still does
// after its turn, such as a snapshot, slows the other. So look at the CPU, too.
func (h *harness) pairs(ctx context.Context) error {
	return h.pairsOf(ctx, list(h.options.contenders), h.options.requests, h.options.seconds)
}

// libraries is pairs of raftkv and the libraries, behind both HTTP servers.
func (h *harness) libraries(ctx context.Context) error {
	names := []string{"raftkv", "hashi-wal-tuned", "dragon", "hashi-nethttp", "dragon-nethttp"}
	return h.pairsOf(ctx, names, "put@1/64/256,get@64,batch@16", h.options.longSeconds)
}

// pairsOf gives each pair each kind of requests for a time.
func (h *harness) pairsOf(ctx context.Context, names []string, requested string, each time.Duration) error {
	kinds, err := parseKinds(requested)
	if err != nil {
		return err
	}
	if len(names) < 2 {
		return errors.New("pairs needs two --contenders or more")
	}
	for _, other := range names[1:] {
		if err := h.pairsWith(ctx, [2]string{names[0], other}, kinds, each); err != nil {
			return err
		}
	}
	return nil
}

func (h *harness) pairsWith(ctx context.Context, names [2]string, kinds []kind, each time.Duration) (err error) {
	var clusters [2]*cluster
	for i, name := range names {
		if clusters[i], err = h.up(ctx, name); err != nil {
			return err
		}
		defer clusters[i].down()
	}
	for _, k := range kinds {
		if !clusters[0].takes(k) || !clusters[1].takes(k) {
			continue
		}
		p, err := h.pair(ctx, clusters, k, each)
		if err != nil {
			return err
		}
		h.results.Pairs = append(h.results.Pairs, p)
		h.say("%s / %s  %-6s %3d  rate %v  CPU %v", p.First, p.Second, p.Request, p.Clients, p.Rate, p.CPU)
	}
	return nil
}

func (h *harness) pair(ctx context.Context, clusters [2]*cluster, k kind, duration time.Duration) (pair, error) {
	var loads [2]*requests.Load
	for i, c := range clusters {
		leader, err := c.leader(ctx)
		if err != nil {
			return pair{}, err
		}
		s, err := dial(c, k, leader)
		if err != nil {
			return pair{}, err
		}
		defer s.Close()
		loads[i] = requests.New(s, k.op(), k.clients, h.options.keys, h.options.valueBytes)
		loads[i].Run(ctx, h.options.warm)
	}
	var rates, cpus []float64
	for end := time.Now().Add(duration); len(rates) == 0 || time.Now().Before(end); {
		var answered, seconds [2]float64
		before := [2]time.Duration{clusters[0].fleet.CPU(), clusters[1].fleet.CPU()}
		for _, i := range [...]int{0, 1, 1, 0} {
			result := loads[i].Run(ctx, turn)
			answered[i] += float64(len(result.Latencies))
			seconds[i] += result.Elapsed.Seconds()
		}
		if answered[0] == 0 || answered[1] == 0 {
			return pair{}, errors.Join(fmt.Errorf("a contender answered no %s in two turns", k.name), ctx.Err())
		}
		cpu := func(i int) float64 { return max(clusters[i].fleet.CPU()-before[i], 1).Seconds() / answered[i] }
		rates = append(rates, answered[0]/seconds[0]/(answered[1]/seconds[1]))
		cpus = append(cpus, cpu(0)/cpu(1))
	}
	return pair{clusters[0].Name, clusters[1].Name, k.name, k.clients, 2 * len(rates), ratioOf(rates), ratioOf(cpus)}, nil
}

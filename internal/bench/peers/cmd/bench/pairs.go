package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"raftkv/internal/bench/peers/internal/requests"
	"raftkv/kvclient/load"
)

// turn is how long one contender (a system under comparison) gets the load before the other
// contender of the pair gets it. A turn is short, so that background noise on the machine affects
// both equally.
const turn = 150 * time.Millisecond

// turnTrips is the minimum length of a turn in round trips, so that ramping up and down is only a
// small part of a turn.
const turnTrips = 25

// fewestSamples is the minimum number of samples for a pair. A single sample would give no margin of
// error.
const fewestSamples = 3

// pair has the results of the first contender divided by those of the second, for one kind of
// request.
type pair struct {
	First, Second   string
	Request         string
	Clients         int
	AtFollower      bool
	RoundTripMillis float64
	Turns           int
	Latency         ratio // the ratio of the median latencies
	Rate, CPU       ratio // CPU is the servers' CPU time per request
}

func (p pair) kind() kind { return kind{p.Request, p.Clients, p.AtFollower} }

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

// pairs compares the first contender with each of the others. Both clusters run at the same time,
// and get the load in alternating turns. That can show a difference of a few per cent, which `bench
// rates` cannot. But work that a cluster does after its turn, such as a snapshot, slows the other
// cluster, so compare the CPU time too.
func (h *harness) pairs(ctx context.Context) error {
	r, err := h.options.race()
	if err != nil {
		return err
	}
	if len(r.contenders) < 2 {
		return errors.New("pairs needs two --contenders or more")
	}
	h.pairsOf(ctx, r, h.options.seconds)
	return nil
}

// pairsOf compares the first contender with each of the others, for each kind of request. The last
// argument is the duration of one such comparison.
func (h *harness) pairsOf(ctx context.Context, r race, each time.Duration) {
	for _, other := range r.contenders[1:] {
		h.attempt(ctx, "pairs with "+other, func() error { return h.pairsWith(ctx, [2]string{r.contenders[0], other}, r, each) })
	}
}

func (h *harness) pairsWith(ctx context.Context, names [2]string, r race, each time.Duration) (err error) {
	var clusters [2]*cluster
	for i, name := range names {
		if clusters[i], err = h.upWith(ctx, name, setup{roundTrip: r.roundTrip}); err != nil {
			return err
		}
		defer clusters[i].down()
	}
	for _, k := range r.kinds {
		if !clusters[0].takes(k) || !clusters[1].takes(k) {
			h.say("%s / %s  not both take %s", names[0], names[1], k.label())
			continue
		}
		h.attempt(ctx, fmt.Sprintf("pair with %s, %v", names[1], k), func() error {
			p, err := h.pair(ctx, clusters, k, each)
			if err != nil {
				return err
			}
			h.results.Pairs = append(h.results.Pairs, p)
			h.say("%s / %s  %-6s %3d  rate %v  CPU %v  latency %v", p.First, p.Second, k.label(), p.Clients, p.Rate, p.CPU, p.Latency)
			return nil
		})
	}
	return nil
}

func (h *harness) pair(ctx context.Context, clusters [2]*cluster, k kind, duration time.Duration) (pair, error) {
	var loads [2]*requests.Load
	var leaders [2]int
	for i, c := range clusters {
		leader, err := c.leader(ctx)
		if err != nil {
			return pair{}, err
		}
		if err := h.fillFor(ctx, c, k, leader); err != nil {
			return pair{}, err
		}
		s, err := dial(c, k, leader)
		if err != nil {
			return pair{}, err
		}
		defer s.Close()
		leaders[i] = leader
		loads[i] = h.newLoad(s, k)
		loads[i].Run(ctx, h.options.warm)
	}
	roundTrip := clusters[0].roundTrip
	var rates, cpus, latencies []float64
	for end := time.Now().Add(duration); len(rates) < fewestSamples || time.Now().Before(end); {
		var answered, seconds, medians [2]float64
		before := [2]time.Duration{clusters[0].fleet.CPU(), clusters[1].fleet.CPU()}
		for _, i := range [...]int{0, 1, 1, 0} {
			result := loads[i].Run(ctx, max(turn, turnTrips*roundTrip))
			answered[i] += float64(len(result.Latencies))
			seconds[i] += result.Elapsed.Seconds()
			medians[i] += load.Percentile(result.Latencies, 50).Seconds()
		}
		if answered[0] == 0 || answered[1] == 0 {
			return pair{}, errors.Join(fmt.Errorf("a contender answered no %s in two turns", k.name), ctx.Err())
		}
		cpu := func(i int) float64 { return max(clusters[i].fleet.CPU()-before[i], 1).Seconds() / answered[i] }
		rates = append(rates, answered[0]/seconds[0]/(answered[1]/seconds[1]))
		cpus = append(cpus, cpu(0)/cpu(1))
		latencies = append(latencies, medians[0]/medians[1])
	}
	for i, c := range clusters {
		if err := cmp.Or(c.checkDistance(k, loads[i].Times()), c.checkLeader(ctx, leaders[i])); err != nil {
			return pair{}, err
		}
	}
	return pair{
		First: clusters[0].Name, Second: clusters[1].Name, Request: k.name, Clients: k.clients, AtFollower: k.follower,
		RoundTripMillis: millis(roundTrip), Turns: 2 * len(rates), Rate: ratioOf(rates), CPU: ratioOf(cpus), Latency: ratioOf(latencies),
	}, nil
}

package main

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/internal/bench/peers/internal/digits"
)

// rateTables has the throughput measurements that were made with one round-trip time between the
// servers, and prints them as tables. Each table has a row for each kind of request, and a column
// for each contender (a system under comparison).
type rateTables struct {
	roundTripMillis float64
	runs            []rate
	contenders      []string
	kinds           []kind
}

func byDistance(rates []rate) []*rateTables {
	var all []*rateTables
	for _, x := range rates {
		i := slices.IndexFunc(all, func(t *rateTables) bool { return t.roundTripMillis == x.RoundTripMillis })
		if i < 0 {
			i, all = len(all), append(all, &rateTables{roundTripMillis: x.RoundTripMillis})
		}
		t := all[i]
		t.runs = append(t.runs, x)
		if !slices.Contains(t.contenders, x.Contender) {
			t.contenders = append(t.contenders, x.Contender)
		}
		if !slices.Contains(t.kinds, x.kind()) {
			t.kinds = append(t.kinds, x.kind())
		}
	}
	return all
}

// figure extracts one number from a run, such as its throughput.
type figure func(rate) float64

func perSecond(x rate) float64 { return x.PerSecond }
func serverCPU(x rate) float64 { return x.ServerCPU }

// of returns one number for each round in which a contender was measured with a kind of request.
// The function f says which number.
func (t *rateTables) of(name string, k kind, f figure) (rounds []float64) {
	for _, x := range t.runs {
		if x.Contender == name && x.kind() == k {
			rounds = append(rounds, f(x))
		}
	}
	return rounds
}

func (t *rateTables) write(b *strings.Builder, rounds int) {
	medians := func(title string, f figure, format func(float64) string) {
		t.table(b, title, t.contenders, func(name string, k kind) string { return format(median(t.of(name, k, f))) })
	}
	if t.roundTripMillis == 0 {
		fmt.Fprintf(b, "\n## Loopback, medians of %d rounds\n", rounds)
	} else {
		var all []float64
		for _, x := range t.runs {
			all = append(all, x.MeasuredMillis)
		}
		measured := median(all) // divide all contenders' latencies by the same round-trip time
		fmt.Fprintf(b, "\n## A round trip of %v ms between the servers (measured: %.2f ms), medians of %d rounds\n", t.roundTripMillis, measured, rounds)
		format := hundredths
		if t.roundTripMillis < 10 { // with such a short round trip, a further digit would only be noise
			format = digits.Two
		}
		medians("Latency, median, in measured round trips", func(x rate) float64 { return x.P50Millis / measured }, format)
	}
	medians("Puts, gets or transfers in a second", perSecond, digits.Two)
	t.table(b, "The noise: the rate of the best round divided by that of the worst", t.contenders, func(name string, k kind) string {
		all := t.of(name, k, perSecond)
		return digits.Two(slices.Max(all) / slices.Min(all))
	})
	for _, own := range []string{"raftkv", "raftkv-tuned", "machine-clone"} {
		t.ratios(b, own, "rate", perSecond)
		t.ratios(b, own, "server CPU for a put or get", serverCPU)
	}
	medians("CPU of all three servers together, seconds for a thousand", serverCPU, digits.Two)
	medians("CPU of the leader, seconds for a thousand", func(x rate) float64 { return x.LeaderCPU }, digits.Two)
	medians("CPU of the client, seconds for a thousand", func(x rate) float64 { return x.ClientCPU }, digits.Two)
	medians("Latency, median, ms", func(x rate) float64 { return x.P50Millis }, digits.Two)
	medians("Latency, 99 of 100, ms", func(x rate) float64 { return x.P99Millis }, digits.Two)
	medians("Latency of the slowest request, ms", func(x rate) float64 { return x.MaxMillis }, digits.Two)
	if t.roundTripMillis > 0 {
		medians("Cores that the relay took", func(x rate) float64 { return x.RelayCores }, hundredths)
	}
	medians("Cores that other programs took meanwhile", func(x rate) float64 { return max(x.Others, 0) }, hundredths)
	for _, x := range t.runs {
		if x.Errors > 0 {
			fmt.Fprintf(b, "\n%s, %v, round %d: %d tries failed, and their clients asked the next server. The last: %s\n", x.Contender, x.kind(), x.Round, x.Errors, x.LastError)
		}
	}
}

// ratios writes a table that divides a figure of one named contender by the same figure of each
// other contender.
func (t *rateTables) ratios(b *strings.Builder, own, title string, f figure) {
	others := slices.DeleteFunc(slices.Clone(t.contenders), func(name string) bool { return name == own })
	if len(others) == 0 || len(others) == len(t.contenders) {
		return
	}
	t.table(b, own+" divided by the others: "+title, others, func(name string, k kind) string {
		mine, theirs := median(t.of(own, k, f)), median(t.of(name, k, f))
		if mine == 0 || theirs == 0 {
			return ""
		}
		return digits.Two(mine / theirs)
	})
}

// table writes a table with a column for each name. A cell stays empty if there is no measurement
// for it.
func (t *rateTables) table(b *strings.Builder, title string, names []string, cell func(name string, k kind) string) {
	fmt.Fprintf(b, "\n%s.\n\n", title)
	table(b, append([]string{"request", "clients"}, names...), func(row func(...any)) {
		for _, k := range t.kinds {
			cells := []any{k.label(), k.clients}
			for _, name := range names {
				text := ""
				if len(t.of(name, k, perSecond)) > 0 {
					text = cell(name, k)
				}
				cells = append(cells, text)
			}
			row(cells...)
		}
	})
}

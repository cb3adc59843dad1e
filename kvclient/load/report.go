package load

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Outcome is how an operation has ended.
type Outcome string

// The outcomes. A read that was not answered is NotApplied.
const (
	Applied    Outcome = "applied"
	NotApplied Outcome = "not_applied"
	Unknown    Outcome = "unknown"
)

// Outcomes lists all outcomes in the order in which reports show them.
var Outcomes = []Outcome{Applied, NotApplied, Unknown}

// Report is the result of [Run].
type Report struct {
	Elapsed time.Duration
	Calls   map[Outcome]int   // operations; those of a batch count one by one
	Errors  map[Outcome]error // the first error of each outcome

	// Latencies holds how long the applied operations took, shortest first.
	Latencies []time.Duration

	Timeline []Second // one for each second of the run

	LongestGap time.Duration // the longest time without an applied operation, up to the end of the last operation

	samples []sample
}

// Second sums up the operations that ended in one second.
type Second struct {
	Applied, Failed int
	P50, P99, Max   time.Duration // latencies of the applied operations
}

// sample is one operation.
type sample struct {
	ended, took time.Duration // ended counts from the start
	outcome     Outcome
}

func newReport() Report {
	return Report{Calls: map[Outcome]int{}, Errors: map[Outcome]error{}}
}

// finish computes the figures from the samples.
func (r Report) finish() Report {
	slices.SortFunc(r.samples, func(a, b sample) int { return cmp.Compare(a.ended, b.ended) })
	var last time.Duration
	for len(r.samples) > 0 {
		end := time.Duration(len(r.Timeline)+1) * time.Second
		var s Second
		var latencies []time.Duration
		for len(r.samples) > 0 && r.samples[0].ended < end {
			c := r.samples[0]
			r.samples = r.samples[1:]
			r.Calls[c.outcome]++
			r.LongestGap = max(r.LongestGap, c.ended-last) // a failure counts too, because an outage can outlast the run
			if c.outcome != Applied {
				s.Failed++
				continue
			}
			s.Applied++
			latencies = append(latencies, c.took)
			last = c.ended
		}
		slices.Sort(latencies)
		s.P50, s.P99, s.Max = Percentile(latencies, 50), Percentile(latencies, 99), Percentile(latencies, 100)
		r.Latencies = append(r.Latencies, latencies...)
		r.Timeline = append(r.Timeline, s)
	}
	slices.Sort(r.Latencies)
	return r
}

// Percentile returns the duration that p percent of sorted do not exceed, and 0 if
// sorted is empty.
func Percentile(sorted []time.Duration, p float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	n := int(p / 100 * float64(len(sorted)))
	return sorted[min(n, len(sorted)-1)]
}

// Throughput returns the applied operations per second.
func (r Report) Throughput() float64 {
	if r.Elapsed == 0 {
		return 0
	}
	return float64(r.Calls[Applied]) / r.Elapsed.Seconds()
}

// String returns the report as two lines, and one more for each kind of error.
func (r Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d applied, %d not applied, %d unknown in %v: %.0f calls/s\n",
		r.Calls[Applied], r.Calls[NotApplied], r.Calls[Unknown], r.Elapsed.Round(time.Millisecond), r.Throughput())
	if len(r.Latencies) > 0 {
		fmt.Fprintf(&b, "latency: p50 %v, p99 %v, p99.9 %v, longest %v; longest gap %v\n",
			Round(Percentile(r.Latencies, 50)), Round(Percentile(r.Latencies, 99)), Round(Percentile(r.Latencies, 99.9)),
			Round(r.Latencies[len(r.Latencies)-1]), Round(r.LongestGap))
	}
	for _, o := range Outcomes {
		if err := r.Errors[o]; err != nil {
			fmt.Fprintf(&b, "first %s: %v\n", o, err)
		}
	}
	return b.String()
}

// Round returns d without the digits that only look exact.
func Round(d time.Duration) time.Duration {
	if d > 10*time.Millisecond {
		return d.Round(100 * time.Microsecond)
	}
	return d.Round(time.Microsecond)
}

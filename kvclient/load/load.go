// Package load lets many clients call a store at the same time and measures what
// they see. It stands behind `raftkv bench`, the benchmarks and the chaos tests.
//
// There are four main types. A [Plan] says how many clients call, how often and
// how long. [Run] carries out a plan with any function that makes a call. A
// [Report] holds the result. A [Workload] is a ready mix of puts and gets through
// package kvclient, and can check afterwards that no write was lost.
package load

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kvclient"
)

// Plan says how many clients call, how often and how long.
type Plan struct {
	Clients  int           // each makes one call at a time
	Duration time.Duration // no call begins later than this; zero means no limit
	Calls    int           // of all clients together; zero means no limit

	// Rate is how many calls begin in a second, whether or not earlier calls have
	// ended (open loop). A call's latency then counts from the time when it was due.
	// Zero means that each client begins its next call when the last one has ended.
	Rate float64

	// Pause is the longest time that a client waits before a call. Each wait is random.
	Pause time.Duration
}

// A Call makes one call and returns one error for each operation in it; nil says
// that the operation was applied. call counts the calls of all clients from 0. ctx
// ends with the plan. A call that has begun can finish after that.
type Call func(ctx context.Context, client, call int) []error

// Run makes the calls of a plan and waits until the last one has ended. It stops
// early with ctx.
func Run(ctx context.Context, p Plan, do Call) Report {
	if p.Duration > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.Duration)
		defer cancel()
	}
	r := &run{plan: p, do: do, began: time.Now(), report: newReport()}
	var clients sync.WaitGroup
	for i := range p.Clients {
		clients.Go(func() { r.client(ctx, i) })
	}
	clients.Wait()
	r.report.Elapsed = time.Since(r.began)
	return r.report.finish()
}

// run is a plan that is being carried out.
type run struct {
	plan  Plan
	do    Call
	began time.Time
	calls atomic.Int64 // begun so far

	mu     sync.Mutex
	report Report
}

func (r *run) client(ctx context.Context, number int) {
	var samples []sample
	for ctx.Err() == nil {
		n := r.calls.Add(1) - 1
		if r.plan.Calls > 0 && n >= int64(r.plan.Calls) {
			break
		}
		due, ok := r.wait(ctx, n)
		if !ok {
			break
		}
		errs := r.do(ctx, number, int(n))
		now := time.Now()
		for _, err := range errs {
			outcome := outcomeOf(err)
			samples = append(samples, sample{ended: now.Sub(r.began), took: now.Sub(due), outcome: outcome})
			if outcome != Applied {
				r.noteError(outcome, err)
			}
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.samples = append(r.report.samples, samples...)
}

// wait returns when call n is due, at that time. ok is false if ctx ended first.
func (r *run) wait(ctx context.Context, n int64) (due time.Time, ok bool) {
	due = time.Now()
	switch {
	case r.plan.Rate > 0:
		due = r.began.Add(time.Duration(float64(n) / r.plan.Rate * float64(time.Second)))
	case r.plan.Pause > 0:
		due = due.Add(rand.N(r.plan.Pause))
	default:
		return due, true
	}
	left := time.Until(due)
	if left <= 0 {
		return due, ctx.Err() == nil
	}
	select {
	case <-time.After(left):
		return due, true
	case <-ctx.Done():
		return due, false
	}
}

// noteError keeps the first error of each outcome.
func (r *run) noteError(outcome Outcome, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.report.Errors[outcome] == nil {
		r.report.Errors[outcome] = err
	}
}

// outcomeOf returns what the error of a call says about its operation.
func outcomeOf(err error) Outcome {
	if err == nil || errors.Is(err, kvclient.ErrDuplicate) {
		return Applied
	}
	if _, ok := errors.AsType[*kvclient.UnknownError](err); ok {
		return Unknown
	}
	return NotApplied
}

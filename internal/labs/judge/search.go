package judge

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/internal/labs/raftwire"
	"raftkv/internal/labs/search"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// This file runs package search as the end of the check chaos/1. The search runs in the student's process,
// where the servers share their package-level variables. So it only proposes a failure, and the failure counts
// only if search_replay.go sees it again on separate servers.

const (
	// The size of the search is fixed, so that a mark repeats. One batch takes some milliseconds.
	searchBatches, eventsInBatch = 500, 10_000

	searchCPU       = 30 * time.Second // at least three times what our solutions need
	mostUnconfirmed = 3

	// After a failure the search goes on, because a later one can be unsafe and not only a panic, or can be
	// shorter. It ends at an unsafe failure with at most shortEnough events, or after mostFailures.
	shortEnough, mostFailures = 25, 20
)

// endsWithSearch reports whether the search belongs to this check. Lab 1 has no log, and labs 4 and 5 use our Raft.
func (c Check) endsWithSearch(part string) bool {
	return c.ID == "chaos/1" && slices.Contains([]string{"part2", "part3", "part6", "part7", "part8"}, part)
}

// addSearch runs the search for r, the result of the last check. earlier has the results of the other checks.
//
// The search costs the points of r only if the code has passed everything else. Other code is searched only
// with Options.FindUnsafe, and only a broken safety rule changes its result.
func (r *Result) addSearch(args []string, part string, earlier []Result, o Options) error {
	results := append(slices.Clip(earlier), *r)
	counts := !slices.ContainsFunc(results, func(r Result) bool { return r.Status != OK })
	if !counts && (!o.FindUnsafe || len(Unsafe(results)) > 0) {
		return nil
	}
	seed := uint64(1)
	if len(o.Seeds) > 0 {
		seed = o.Seeds[0]
	}
	t := newT(args, part, seed, o.Memory)
	r.Note = t.search()
	if err := t.startError(r.ID); err != nil || !t.failed || !counts && !t.harm {
		return err
	}
	if !counts {
		r.Note = "the search has found a broken safety rule, which changes no points because the code has already failed a check"
		if r.Status == Fail { // the search's failure takes the place of the one that has cost the points
			r.Note += fmt.Sprintf(". Before the search, %s failed with seed %d: %s", r.ID, r.Seed, r.Property)
		}
	}
	r.describe(t)
	if counts || r.Status == Wait {
		r.Status, r.Points = Fail, 0
	}
	return nil
}

// showSearch runs the search for [Show]. If the search fails, it writes the run to w and returns true.
func showSearch(args []string, part string, seed uint64, w io.Writer) (failed bool) {
	t := newT(args, part, seed, 0)
	t.trace, t.program.KeepPrints = w, true
	if note := t.search(); note != "" {
		fmt.Fprintf(w, "Note: %s.\n", note)
	}
	if t.failed {
		fmt.Fprintf(w, "\n%s\n  %s\n", t.property, t.event)
	}
	return t.failed
}

// search runs the search, and fails t if it finds a failure. If the search stops early without one, it
// returns a note that says why.
func (t *T) search() (note string) {
	t.play(withHigherLimits(func(t *T) {
		best, stopped := t.findFailure()
		if best != nil {
			best.report()
		} else if stopped != "" {
			note = "the search for unsafe runs has stopped early, which costs no points: " + stopped
		}
	}))
	return note
}

// findFailure returns the best failure that a replay has confirmed, or nil. If the search has not run to its
// end, stopped says why.
func (t *T) findFailure() (best *replay, stopped string) {
	searcher := program.Program{Args: append(slices.Clip(t.args), raftwire.Search), Limits: program.DefaultLimits()}
	searcher.Limits.CPU, searcher.Limits.Memory = searchCPU, t.program.Limits.Memory
	defer searcher.Close()
	defer func() {
		switch ended := recover().(type) {
		case nil:
		case rafttest.Failure:
			stopped = fmt.Sprintf("it has reached its limit of memory, or of %v of processor time; code that is slow or prints in each step can cause that", searchCPU)
			if err := searcher.StartError(); err != nil {
				stopped = "the system cannot run it: " + err.Error()
			}
		default:
			panic(ended)
		}
	}()
	lab, _ := strconv.Atoi(strings.TrimPrefix(t.part, "part")) // see endsWithSearch
	process, begin := searcher.Run(), time.Now()
	failures, unconfirmed := 0, 0
	for number := range uint64(searchBatches) {
		if runtime.GOOS != "linux" && time.Since(begin) > 3*searchCPU { // only Linux limits the processor time
			panic(rafttest.Failure("is too slow"))
		}
		var proposed *search.Failure
		if process.Ask(search.Batch{Lab: lab, Seed: t.seed, Number: number, Events: eventsInBatch}, &proposed); proposed == nil {
			continue
		}
		if best == nil || isBetter(proposed, best.failure) {
			if r := t.replay(lab, proposed); r != nil {
				best = r
			} else if unconfirmed++; unconfirmed == mostUnconfirmed {
				return best, "three of its failures did not happen again on separate servers; state in a package-level variable can cause that"
			}
		}
		if failures++; failures == mostFailures || best != nil && best.failure.Unsafe && len(best.failure.Script.Events) <= shortEnough {
			break
		}
	}
	return best, ""
}

// isBetter reports whether a is more worth showing than b.
func isBetter(a, b *search.Failure) bool {
	if a.Unsafe != b.Unsafe {
		return a.Unsafe
	}
	return len(a.Script.Events) < len(b.Script.Events)
}

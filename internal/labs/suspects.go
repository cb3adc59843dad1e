package labs

import (
	"context"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"raftkv/internal/labs/judge"
)

// Suspects says where to look for a mistake: the failure goes away with our version of these functions. That is
// evidence, not proof, because our version of one function can make up for a mistake in another.
type Suspects struct {
	Functions []Place
	Either    bool    // replacing any one of them is enough; otherwise all must be replaced
	Helpers   []Place // the student's own functions that they call, which our versions bypass
	Later     []Place // the run needs our version of these too, but only for another failure
}

const (
	mostReruns   = 48
	mostSuspects = 3 // a longer list would not help

	// suspectTime is a backstop, for code that is slow or that hangs in many combinations with ours.
	suspectTime = 3 * time.Minute

	// A short probe runs twice as far as the failed run did, plus this many events.
	spareEvents = 500
)

// Suspects reruns a failed check of v with our versions of some of the functions in dir, to find out which ones make
// the difference. It changes nothing in dir. The result is empty if it finds nothing, for whatever reason.
func (l Lab) Suspects(ctx context.Context, dir string, v Verdict, failure Result) Suspects {
	if !canRerun(failure) {
		return Suspects{}
	}
	ctx, cancel := context.WithTimeout(ctx, suspectTime)
	defer cancel()
	files, err := l.Read(dir)
	if err != nil {
		return Suspects{}
	}
	h, err := l.newHybrid(files)
	if err != nil {
		return Suspects{}
	}
	folder, err := os.MkdirTemp("", "raftlab-")
	if err != nil {
		return Suspects{}
	}
	defer os.RemoveAll(folder)
	r := rerunner{lab: l, binary: filepath.Join(folder, "program.exe")}
	candidates, err := h.build(ctx, l, r.binary)
	if err != nil {
		return Suspects{}
	}

	shown := r.probe(ctx, failure, nil, math.MaxInt)
	if shown.Passed { // the failure depends on chance
		return Suspects{}
	}
	var later []string
	found, either := r.find(ctx, candidates, failure, shown.Events)
	if either {
		found = r.breakTie(ctx, found, v, failure)
	} else if len(found) > 1 {
		found, later = split(found, shown, func(ours []string) judge.Probed { return r.probe(ctx, failure, ours, shown.Events+spareEvents) })
	}
	s := h.locate(l, dir, found)
	s.Either, s.Later = either, h.locate(l, dir, later).Functions
	return s
}

// canRerun reports whether reruns can add to a failure. A hole and a hang already name their function, and each
// rerun of a hang or of the search would take seconds.
func canRerun(r Result) bool { return r.Status == Fail && r.Hole == "" && !r.Hung && !r.BySearch }

// rerunner runs checks on a [hybrid], at most mostReruns times in all.
type rerunner struct {
	lab    Lab
	binary string
	reruns int
}

// find returns what [narrow] finds for a run that fails after some events. Passing a long check takes seconds, so it
// narrows the candidates with short probes. A longer one confirms the result, in case our version has only postponed the failure.
func (r *rerunner) find(ctx context.Context, candidates []string, failure Result, events int) (found []string, either bool) {
	found, either = narrow(candidates, r.of(ctx, failure, 2*events+spareEvents))
	passes := r.of(ctx, failure, 4*(events+spareEvents))
	if found == nil || either && passes(found[:1]) && passes(found[1:]) || !either && passes(found) {
		return found, either
	}
	return narrow(candidates, passes)
}

func (r *rerunner) probe(ctx context.Context, failure Result, ours []string, limit int) judge.Probed {
	r.reruns++
	return judge.Probe(ctx, []string{r.binary, selecting(ours)}, r.lab.Part, failure.ID, failure.Seed, limit)
}

// of returns a function that reports whether a failed run passes with our version of some functions. A run
// counts as passed once it has survived the given number of events.
func (r *rerunner) of(ctx context.Context, failure Result, events int) func(ours []string) bool {
	known := map[string]bool{}
	limit := suspectTime
	return func(ours []string) bool {
		argument := selecting(slices.Sorted(slices.Values(ours)))
		if passed, ok := known[argument]; ok || r.reruns == mostReruns || ctx.Err() != nil {
			return passed
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		began := time.Now()
		known[argument] = r.probe(ctx, failure, ours, events).Passed
		if known[argument] && limit == suspectTime { // a mixture of two solutions can hang, and a pass shows how long is worth waiting
			limit = 2*time.Second + 5*time.Since(began)
		}
		return known[argument]
	}
}

// breakTie chooses among functions that each fix the failure. The one with the mistake is likely to fix the other
// failures too.
func (r *rerunner) breakTie(ctx context.Context, tied []string, v Verdict, failure Result) []string {
	for _, other := range v.Checks {
		if len(tied) == 1 || other.ID == failure.ID || !canRerun(other) {
			continue
		}
		passes := r.of(ctx, other, math.MaxInt)
		if better := slices.DeleteFunc(slices.Clone(tied), func(f string) bool { return !passes([]string{f}) }); len(better) > 0 {
			tied = better
		}
	}
	return tied
}

// split divides the functions that a run needs into those behind the failure shown, and the others. A function is behind
// the failure if that failure stays while all the other functions are ours.
func split(needed []string, shown judge.Probed, probe func(ours []string) judge.Probed) (behind, later []string) {
	keeping := map[string]judge.Probed{}
	for _, f := range needed {
		keeping[f] = probe(without(needed, f))
	}
	for _, stays := range []func(f string) bool{
		func(f string) bool { return keeping[f] == shown },
		func(f string) bool { return keeping[f].Property == shown.Property }, // our functions can change the course of a run
	} {
		if behind = filter(needed, stays); len(behind) > 0 {
			return behind, filter(needed, func(f string) bool { return !stays(f) })
		}
	}
	// The failure takes several mistakes together. Begin with the one that shows first.
	return slices.SortedStableFunc(slices.Values(needed), func(a, b string) int { return keeping[a].Events - keeping[b].Events }), nil
}

// narrow returns a few candidates with which a run passes, or nil. If either is true, each of them is enough alone.
func narrow(candidates []string, passes func([]string) bool) (found []string, either bool) {
	if found = bisect(candidates, passes); len(found) == 1 {
		// Our version may only hide the mistake, so see whether there is a second way to pass.
		if second := bisect(without(candidates, found[0]), passes); len(second) == 1 {
			return append(found, second...), true
		}
		return found, false
	}
	if found != nil {
		return found, false
	}
	// Some of our functions do not work with the student's, and have spoilt the larger sets.
	if single, ok := first(candidates, func(f string) bool { return passes([]string{f}) }); ok {
		return []string{single}, false
	}
	return nil, false
}

// bisect returns at most mostSuspects candidates that together make a run pass, or nil. Each round finds the shortest
// prefix of the candidates that still passes. Its last function is needed, and the search continues before it.
func bisect(candidates []string, passes func([]string) bool) (needed []string) {
	if !passes(candidates) {
		return nil
	}
	for len(needed) < mostSuspects && len(candidates) > 0 {
		tooFew, enough := 0, len(candidates)
		for enough-tooFew > 1 {
			if middle := (tooFew + enough) / 2; passes(slices.Concat(needed, candidates[:middle])) {
				enough = middle
			} else {
				tooFew = middle
			}
		}
		last := candidates[enough-1]
		if passes([]string{last}) { // any earlier finds only made our functions work with each other
			return []string{last}
		}
		if needed, candidates = append(needed, last), candidates[:enough-1]; passes(needed) {
			return needed
		}
	}
	return nil
}

func without(functions []string, unwanted string) []string {
	return slices.DeleteFunc(slices.Clone(functions), func(f string) bool { return f == unwanted })
}

// locate returns the places of some functions in the student's folder, and of the helpers that they call.
func (h *hybrid) locate(l Lab, dir string, functions []string) (s Suspects) {
	var all, reached []*decl
	places := map[*decl]Place{}
	eachDecl(h.student, func(file string, line int, d *decl) {
		if d.isFunc {
			all, places[d] = append(all, d), l.place(dir, file, line, d.shortName())
		}
	})
	for _, name := range functions {
		d, _ := first(all, func(d *decl) bool { return d.names[0] == name })
		reached, s.Functions = append(reached, d), append(s.Functions, places[d])
	}
	for i := 0; i < len(reached); i++ { // reached grows
		for _, called := range parseFunction(reached[i]).calls() {
			if d, ok := first(all, func(d *decl) bool { return d.is(called.Name) }); ok && !h.shared[d.names[0]] && !slices.Contains(reached, d) {
				reached, s.Helpers = append(reached, d), append(s.Helpers, places[d])
			}
		}
	}
	return s
}

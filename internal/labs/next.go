package labs

import (
	"slices"
	"strings"
)

// Next is the one thing that a student should do next. If no check has failed, all its fields are nil.
type Next struct {
	Task *Task // unfinished work

	// Failure is a mistake in finished work. It comes with a Task if that is a hole that nothing has called: the student
	// has either not got that far, or does the job elsewhere and has made a mistake.
	Failure *Result

	// Symptom can be nil. It is the failure of a cluster that came first, but says less than Failure does.
	Symptom *Result
}

// Next chooses the next step from a verdict and the open tasks. only is true if the student has asked for a particular
// check. It applies three rules in turn:
//
//  1. While a hole remains, checks are expected to fail, so follow the order of work.
//  2. If the first unexpected failure has reached a hole, write that function.
//  3. Otherwise fix the failure that shows the mistake most clearly.
func (l Lab) Next(v Verdict, tasks []Task, only bool) Next {
	failures := filter(v.Checks, func(r Result) bool { return r.Status == Fail })
	if len(failures) == 0 {
		return Next{}
	}
	if work := remainingWork(tasks, failures); len(work) > 0 && !only {
		missed := l.missedBefore(work[0], failures)
		if len(missed) == 0 {
			return continueWith(work, failures)
		}
		failures = missed
	}
	if hole, ok := first(tasks, func(t Task) bool { return t.stopped(failures[0]) }); ok {
		return Next{Task: &hole}
	}
	return clearest(failures)
}

// remainingWork returns the tasks that are still ahead of the student, or nil if no hole is among them. A TODO alone
// never hides a failure, because it is easy to forget to delete one. A skipped task counts only if a check needs it.
func remainingWork(tasks []Task, failures []Result) []Task {
	work := filter(tasks, func(t Task) bool { return !t.optional && (!t.Skipped || slices.ContainsFunc(failures, t.neededBy)) })
	if !slices.ContainsFunc(work, func(t Task) bool { return t.Hole }) {
		return nil
	}
	return work
}

// missedBefore returns the failures of checks that should pass by the time the student gets to a task.
func (l Lab) missedBefore(t Task, failures []Result) []Result {
	due := l.dueBefore(t.step)
	return filter(failures, func(r Result) bool { return slices.Contains(due.checks, r.ID) })
}

// dueBefore returns the points and all the checks of the milestones before a step.
func (l Lab) dueBefore(step int) (due milestone) {
	for _, s := range l.steps[:max(step, 0)] {
		due = milestone{max(due.points, s.points), append(due.checks, s.checks...)}
	}
	return due
}

// continueWith returns the first task of the remaining work. It adds a failure unless that work can explain the failures:
// a check has reached a hole, or a function still needs the update that would make it call one.
func continueWith(work []Task, failures []Result) (next Next) {
	if !slices.ContainsFunc(work, func(t Task) bool { return !t.Hole }) && !slices.ContainsFunc(failures, func(r Result) bool { return r.Hole != "" }) {
		next = clearest(failures)
	}
	next.Task = &work[0]
	return next
}

// stopped reports whether a run has failed because it reached this hole.
func (t Task) stopped(r Result) bool { return t.Hole && strings.HasSuffix(r.Hole, "("+t.position+")") }

// neededBy reports whether a failure calls for a skipped task. A TODO may be just a leftover comment, so it counts only
// until a second later task is done.
func (t Task) neededBy(r Result) bool {
	return t.stopped(r) || t.doneAfter == 1 && r.Hole == "" && slices.Contains(t.Checks, r.ID)
}

// clearest returns the first failure, unless that is a cluster's and a single server has failed too. A cluster shows only
// where the damage came to light, whereas a single server fails in the step that is wrong.
func clearest(failures []Result) Next {
	single, ok := first(failures, func(r Result) bool { return r.OneServer && r.Hole == "" })
	if ok && !failures[0].OneServer {
		return Next{Failure: &single, Symptom: &failures[0]}
	}
	return Next{Failure: &failures[0]}
}

// CheckFor returns the check whose hints say most about a task: a failed one that has reached the hole or needs the update,
// or else the first that the student can pass by working on. v must have a failure.
func (l Lab) CheckFor(t Task, v Verdict) string {
	failures := filter(v.Checks, func(r Result) bool { return r.Status == Fail })
	direct := filter(failures, func(r Result) bool { return t.stopped(r) || slices.Contains(t.Checks, r.ID) })
	return slices.Concat(direct, failures)[0].ID
}

// filter returns the elements that match.
func filter[E any](list []E, matches func(E) bool) []E {
	return slices.DeleteFunc(slices.Clone(list), func(e E) bool { return !matches(e) })
}

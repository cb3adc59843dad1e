package labs

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// step is one function in a lab's order of work. It is a hole, a change to carried code, or both: a function that
// the student wrote in an earlier lab can be a hole again in a skeleton without carried code.
type step struct {
	function string
	milestone
}

// milestone is what a student earns by finishing a step and all the steps before it. Most steps have none.
type milestone struct {
	points int
	checks []string // the checks that pass here but not at the previous milestone; the last milestone lists none
}

// Place is a function in the student's folder.
type Place struct {
	Function string
	Where    string // file:line, as a path from the current folder
}

func (l Lab) place(dir, file string, line int, function string) Place {
	return Place{function, fmt.Sprint(filepath.Join(l.folderIn(dir), filepath.FromSlash(file)), ":", line)}
}

// Task is a hole, or a declaration that still has the TODO comment that [Lab.Carry] wrote.
type Task struct {
	Place
	Hole   bool
	Text   string   // what to write, or the TODO's question
	Checks []string // the checks that can fail until the TODO is done

	placeholder string // the text with which a hole panics, as the skeleton's release worded it
	optional    bool   // the student needs this hole only if a check reaches it
	step        int    // the index in Lab.steps, or -1
}

// Tasks returns the open tasks in the student's folder, in the order of work. It skips files with syntax errors.
func (l Lab) Tasks(dir string) (tasks []Task) {
	files, _ := l.Read(dir) // Build reports a missing file
	eachDecl(files, func(file string, line int, d *decl) {
		if !d.isHole() && !strings.Contains(d.doc, l.todo()) {
			return
		}
		t := Task{Place: l.place(dir, file, line, d.shortName()), Hole: d.isHole()}
		if t.step = slices.IndexFunc(l.steps, func(s step) bool { return d.is(s.function) }); t.step >= 0 {
			t.Function = l.steps[t.step].function
		}
		if t.Hole {
			t.placeholder, _ = strconv.Unquote(`"` + holeCode.FindStringSubmatch(d.code)[1] + `"`)
		}
		hole, isNew := l.dropOf(t.Function)
		change, mustChange := l.changeOf(t.Function)
		switch {
		case t.Hole && isNew:
			t.Text, t.optional = hole.rule, hole.optional != ""
		case t.Hole: // left over from an earlier lab, or chosen with --drop
			t.Text, t.optional = t.placeholder, true
		case mustChange:
			t.Text, t.Checks = change.Question, change.Checks
		default:
			t.Text = "This lab changes the same lines as you did. Its version is in the comment."
		}
		tasks = append(tasks, t)
	})
	slices.SortStableFunc(tasks, func(a, b Task) int { return a.step - b.step })
	return tasks
}

// Todos returns the tasks that are not holes.
func (l Lab) Todos(dir string) []Task {
	return slices.DeleteFunc(l.Tasks(dir), func(t Task) bool { return t.Hole })
}

func (l Lab) dropOf(function string) (drop, bool) {
	return first(l.drops, func(d drop) bool { return d.name == function })
}

func (l Lab) changeOf(function string) (Change, bool) {
	return first(l.changes, func(c Change) bool { return c.Function == function })
}

// first returns the first element that matches, and whether there is one.
func first[E any](list []E, matches func(E) bool) (found E, ok bool) {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i], true
	}
	return found, false
}

// Next is the one thing that a student should do next. If no check has failed, both fields are nil; otherwise
// exactly one is set.
type Next struct {
	Task    *Task   // unfinished work
	Failure *Result // a mistake in finished work
}

// Next chooses the next step from a verdict and the open tasks.
//
// While a required hole remains, checks are expected to fail, so the next step is the first open task. There are
// two exceptions: the student has asked for a particular check (only is true), or has finished all the tasks of a
// milestone without earning its points. A TODO alone never hides a failure, because it is easy to forget one.
func (l Lab) Next(v Verdict, tasks []Task, only bool) Next {
	failure, failed := first(v.Checks, func(r Result) bool { return r.Status == Fail })
	if !failed {
		return Next{}
	}
	required := slices.DeleteFunc(slices.Clone(tasks), func(t Task) bool { return t.optional })
	if !only && slices.ContainsFunc(required, func(t Task) bool { return t.Hole }) {
		due := l.dueBefore(required[0].step)
		if missed, ok := first(v.Checks, func(r Result) bool { return r.Status == Fail && slices.Contains(due.checks, r.ID) }); ok {
			failure = missed
		} else if v.Points >= due.points {
			return Next{Task: &required[0]}
		}
	}
	if hole, ok := first(tasks, func(t Task) bool { return t.Hole && strings.HasPrefix(failure.Hole, t.placeholder+" (") }); ok {
		return Next{Task: &hole}
	}
	return Next{Failure: &failure}
}

// dueBefore returns the points and all the checks of the milestones before a step.
func (l Lab) dueBefore(step int) (due milestone) {
	for _, s := range l.steps[:max(step, 0)] {
		due = milestone{max(due.points, s.points), append(due.checks, s.checks...)}
	}
	return due
}

package labs

import (
	"fmt"
	"path"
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

	// Skipped is true if the student has left a required task open and moved on; see movedOn.
	Skipped bool

	doneAfter int    // how many of the later tasks are done
	position  string // where a hole panics, as Result.Hole gives it
	optional  bool   // the student needs this hole only if a check reaches it
	step      int    // the index in Lab.steps, or -1
}

// Tasks returns the open tasks in the student's folder, in the order of work. It skips files with syntax errors.
func (l Lab) Tasks(dir string) (tasks []Task) {
	files, _ := l.Read(dir)    // Build reports a missing file
	earlier, _ := l.Earlier()  // without them, a few more functions count as new
	var written, updated []int // the steps that are done
	eachDecl(files, func(file string, line int, d *decl) {
		step, function := l.stepOf(d)
		_, mustChange := l.changeOf(function)
		switch {
		case d.isHole() || strings.Contains(d.doc, l.todo()):
			tasks = append(tasks, l.task(dir, file, line, d))
		case mustChange:
			updated = append(updated, step)
		case !isHoleIn(earlier, d):
			written = append(written, step)
		}
	})
	for i, t := range tasks {
		done := written
		if !t.Hole { // a skeleton without carried code has no TODOs, so a missing TODO says nothing about a hole before it
			done = slices.Concat(written, updated)
		}
		done = filter(done, func(step int) bool { return step > t.step })
		tasks[i].Skipped, tasks[i].doneAfter = !t.optional && movedOn(t, tasks, done), len(done)
	}
	slices.SortStableFunc(tasks, func(a, b Task) int { return a.step - b.step })
	return tasks
}

// movedOn reports whether the student has moved on from the task t, given the later steps that are done. Up to one of
// those steps, they must outnumber the holes left after t. Otherwise the student has merely written a function early.
func movedOn(t Task, open []Task, done []int) bool {
	for i, step := range slices.Sorted(slices.Values(done)) {
		holes := filter(open, func(h Task) bool { return h.Hole && !h.optional && t.step < h.step && h.step < step })
		if i+1 > len(holes) {
			return true
		}
	}
	return false
}

// task describes the open task in a declaration that begins at a line of a file.
func (l Lab) task(dir, file string, line int, d *decl) Task {
	step, function := l.stepOf(d)
	t := Task{Place: l.place(dir, file, line, function), Hole: d.isHole(), step: step}
	if t.Hole {
		at := holeCode.FindStringSubmatchIndex(d.code)
		t.Text, _ = strconv.Unquote(`"` + d.code[at[2]:at[3]] + `"`)
		folder := path.Base(path.Dir(path.Join(l.Dir, file)))
		t.position = fmt.Sprintf("%s/%s:%d", folder, path.Base(file), line+strings.Count(d.code[:at[2]], "\n"))
	}
	hole, isNew := l.dropOf(function)
	change, mustChange := l.changeOf(function)
	switch {
	case t.Hole && isNew:
		t.Text, t.optional = hole.rule, hole.optional != ""
	case t.Hole: // left over from an earlier lab, or chosen with --drop
		t.optional = true
	case mustChange:
		t.Text, t.Checks = change.Question, change.Checks
	default:
		t.Text = "This lab changes the same lines as you did. Its version is in the comment."
	}
	return t
}

// stepOf returns a declaration's index in the order of work, or -1, and the name by which the lab calls it.
func (l Lab) stepOf(d *decl) (index int, function string) {
	if index = slices.IndexFunc(l.steps, func(s step) bool { return d.is(s.function) }); index < 0 {
		return index, d.shortName()
	}
	return index, l.steps[index].function
}

// isHoleIn reports whether the skeleton of one of these labs leaves out a function's body.
func isHoleIn(labs []Lab, d *decl) bool {
	return slices.ContainsFunc(labs, func(l Lab) bool {
		return slices.ContainsFunc(l.drops, func(hole drop) bool { return d.is(hole.name) })
	})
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

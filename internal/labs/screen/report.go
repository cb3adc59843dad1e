package screen

import (
	"slices"
	"strings"

	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
)

// Report is the outcome of one raftlab check.
type Report struct {
	Lab     labs.Lab
	Dir     string // the student's folder
	Command string // runs all the checks again, from the current folder
	Only    bool   // the student has asked for one check
	Verdict judge.Verdict
	Tasks   []labs.Task

	// Suspects can be nil. It can take seconds, and is called for at most one failure.
	Suspects func(failure judge.Result) labs.Suspects
}

func (r Report) suspects(failure judge.Result) labs.Suspects {
	if r.Suspects == nil {
		return labs.Suspects{}
	}
	return r.Suspects(failure)
}

// Report prints the checks, the failures, the score and the next step.
func (s Screen) Report(r Report) {
	next := r.Lab.Next(r.Verdict, r.Tasks, r.Only)
	s.relocate = func(message string) string { return r.Lab.Relocate(r.Dir, message) }
	s.header(r.Verdict)
	s.hang(green, "  ok    ", len(belowRow), words("your code compiles"))
	if s.isTerminal() {
		s.oneFailure(r, next)
	} else {
		s.everyFailure(r, next)
	}
}

// everyFailure is the report for a pipe.
func (s Screen) everyFailure(r Report, next labs.Next) {
	first := slices.IndexFunc(r.Verdict.Checks, func(c judge.Result) bool {
		return c.Status == judge.Fail && (next.Failure == nil || c.ID == next.Failure.ID)
	})
	for i, c := range r.Verdict.Checks {
		var suspects labs.Suspects
		if i == first {
			suspects = r.suspects(c)
		}
		s.result(c, suspects)
		if c.Status == judge.Fail {
			s.todos(r.Tasks, c.ID, suspects, i != first)
		}
	}
	s.extras(r)
	s.notes(r.Verdict)
	s.blank()
	s.unsafe(r.Verdict, nil)
	s.Next(r, next)
}

// oneFailure is the report for a terminal.
func (s Screen) oneFailure(r Report, next labs.Next) {
	for _, c := range r.Verdict.Checks {
		s.status(c, c.Hole != "" || next.Failure == nil && !r.Only)
	}
	if next == (labs.Next{}) {
		s.extras(r)
	}
	s.notes(r.Verdict)
	s.blank()
	if next.Failure == nil {
		if r.Only {
			s.unsafe(r.Verdict, nil)
		}
		s.Next(r, next)
		return
	}
	failure := *next.Failure
	s.failure(failure)
	s.Progress("looking for the function to fix")
	suspects := r.suspects(failure.Clearest())
	s.Progress("")
	rest := func(s Screen, brief bool) {
		if !brief {
			s.blank()
		}
		s.lookAt(suspects)
		s.todos(r.Tasks, failure.ID, suspects, brief)
		s.skippedHoles(r.Tasks)
		s.commands(failure.Clearest())
		s.symptom(next.Symptom)
		if !brief {
			s.blank()
		}
		s.unsafe(r.Verdict, &failure)
		s.Next(r, next)
	}
	rest(s, !s.fits(func(trial Screen) {
		trial.failure(failure)
		rest(trial, false)
	}))
}

// extras lists the optional exercises.
func (s Screen) extras(r Report) {
	for _, c := range r.Lab.Checks {
		if c.Extra && !r.Only {
			s.row(plain, "more", c.ID, c.Title, "")
			s.print(plain, belowRow+"run     "+r.Command+" --only "+c.ID+"\n")
		}
	}
}

// notes prints what the checks could not find out.
func (s Screen) notes(v judge.Verdict) {
	for _, r := range v.Checks {
		if r.Note == "" {
			continue
		}
		note := "Note on " + r.ID + ": " + strings.TrimSuffix(r.Note, ".")
		if !strings.HasSuffix(note, "?") {
			note += "."
		}
		s.blank()
		s.Paragraph(note)
	}
}

// Problem reports that the code in dir does not compile.
func (s Screen) Problem(lab labs.Lab, dir string, problem labs.ProblemError) {
	v := judge.Verdict{Part: lab.Part, Max: lab.Points()}
	messages, reasons, first := lab.Diagnose(dir, problem)
	draw := func(s Screen, shown []string) {
		st, status, indent := red, "  FAIL  ", belowRow
		if s.isTerminal() {
			if indent = "  "; len(reasons) > 0 { // the lab has changed under the student's code
				st, status = plain, "  todo  "
			}
		}
		s.hang(st, status, len(belowRow), words("your code does not compile, so no check has run:"))
		if len(shown) < len(messages) {
			shown = append(slices.Clip(shown), "… and more errors")
		}
		for _, line := range slices.Concat(shown, reasons) {
			if s.isTerminal() {
				s.hang(plain, indent, 4, words(line))
			} else {
				s.print(plain, indent+line+"\n")
			}
		}
		s.blank()
		if first.Function == "" {
			s.nextLine(v, "fix the first error above.")
		} else {
			s.nextLine(v, "make "+first.Function+" compile,", first.Where)
		}
	}
	shown := messages
	for s.isTerminal() && len(shown) > 1 && !s.fits(func(trial Screen) { draw(trial, shown) }) {
		shown = shown[:len(shown)-1]
	}
	s.header(v)
	draw(s, shown)
}

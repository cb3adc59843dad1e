package screen

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
)

// belowRow indents the lines that belong to a row of the table.
const belowRow = "        "

// Result prints a check's row and, if the check has failed, the whole explanation.
func (s Screen) Result(r judge.Result) { s.result(r, labs.Suspects{}) }

func (s Screen) result(r judge.Result, suspects labs.Suspects) {
	s.status(r, false)
	if r.Status != judge.Fail {
		return
	}
	for _, line := range s.lines(r.Property) {
		s.print(plain, belowRow+line+"\n")
	}
	s.details(r.Details())
	s.lookAt(suspects)
	s.commands(r)
	s.clue(r.Clue)
}

// lines splits one of the judge's messages into lines, with clickable paths.
func (s Screen) lines(message string) []string {
	if s.relocate != nil {
		message = s.relocate(message)
	}
	return strings.Split(message, "\n")
}

// field prints one labelled line of an explanation. Only a terminal wraps it, so that scripts can search for a phrase.
func (s Screen) field(label string, words ...string) {
	label = fmt.Sprintf("%-9s ", label)
	if s.isTerminal() {
		s.hang(cyan, "  "+label, 2+length(label), words)
	} else {
		s.print(plain, belowRow+label+strings.Join(words, " ")+"\n")
	}
}

// text is like field, for a text that can have several lines.
func (s Screen) text(label, text string) {
	for _, line := range s.lines(text) {
		s.field(label, words(line)...)
		label = ""
	}
}

func (s Screen) details(details []judge.Detail) {
	for _, d := range details {
		s.text(d.Label, d.Text)
	}
}

// failure prints the broken rule and what happened, apart from the table. If the failure has a clue, the cluster gets
// only its first line, and the clue gets the rest.
func (s Screen) failure(r judge.Result) {
	label := "FAIL " + r.ID + ": "
	if c := r.Clue; c != nil {
		s.hang(red, label, 2, words(s.lines(r.Property)[0]))
		s.Paragraph("That symptom appeared in a cluster. A single-server test finds a possible cause:")
		s.text("rule", c.Property)
		s.details(c.Details())
		return
	}
	for _, line := range s.lines(r.Property) {
		s.hang(red, label, 2, words(line))
		label = "  "
	}
	s.details(r.Details())
}

func (s Screen) commands(r judge.Result) {
	for _, c := range []struct{ label, command string }{{"replay", r.Replay}, {"explore", r.Explore}, {"hint", r.Hint}} {
		if c.command != "" {
			s.field(c.label, c.command)
		}
	}
}

// clue prints a clue, which can be nil, below the whole failure of its cluster.
func (s Screen) clue(c *judge.Clue) {
	if c == nil {
		return
	}
	s.text("clue", "Testing one server alone finds a mistake that may be the cause. "+c.Property)
	for _, d := range append(c.Details(), judge.Detail{Label: "replay", Text: c.Replay}, judge.Detail{Label: "hint", Text: c.Hint}) {
		if d.Text != "" {
			s.text("  "+d.Label, d.Text)
		}
	}
}

// mostHelpers is how many of the student's helpers are listed under "look at".
const mostHelpers = 3

func (s Screen) lookAt(suspects labs.Suspects) {
	label, joiner, which := "look at", "and", "these functions"
	switch {
	case len(suspects.Functions) == 0:
		return
	case len(suspects.Functions) == 1:
		which = "that function"
	case suspects.Either:
		joiner, which = "or", "either function"
	}
	for _, f := range suspects.Functions {
		s.field(label, f.Function+",", f.Where)
		label = fmt.Sprintf("%7s", joiner)
	}
	s.text("", "This failure goes away with our version of "+which+".")
	for _, f := range suspects.Helpers[:min(len(suspects.Helpers), mostHelpers)] {
		s.field("", "Yours", "calls", f.Function+",", f.Where)
	}
	for _, f := range suspects.Later {
		s.field("later", append([]string{f.Function + ",", f.Where}, words("(for another failure)")...)...)
	}
}

// todos prints the TODO comments that can explain why a check fails. If there are suspects, it prints only theirs.
func (s Screen) todos(tasks []labs.Task, check string, suspects labs.Suspects, brief bool) {
	explains := func(t labs.Task) bool {
		suspected := slices.ContainsFunc(suspects.Functions, func(f labs.Place) bool { return f.Where == t.Where })
		return slices.Contains(t.Checks, check) && (suspected || len(suspects.Functions) == 0)
	}
	if names := namesOf(tasks, explains); brief && names != "" {
		s.text("TODO", names)
	}
	for _, t := range tasks {
		if explains(t) && !brief {
			s.field("TODO", t.Function+",", t.Where)
			s.text("", t.Text)
		}
	}
}

// skippedHoles reminds the student of the holes that no check has reached, because a missing call can cause a failure.
func (s Screen) skippedHoles(tasks []labs.Task) {
	if names := namesOf(tasks, func(t labs.Task) bool { return t.Hole && t.Skipped }); names != "" {
		s.text("unwritten", names)
	}
}

// namesOf lists the functions of the tasks that match.
func namesOf(tasks []labs.Task, matches func(labs.Task) bool) string {
	var names []string
	for _, t := range tasks {
		if matches(t) {
			names = append(names, t.Function)
		}
	}
	return strings.Join(names, ", ")
}

// symptom prints the first line of a cluster's failure, which can be nil.
func (s Screen) symptom(r *judge.Result) {
	if r != nil {
		s.field("also", words(r.ID+" fails in a cluster: "+s.lines(r.Property)[0])...)
	}
}

// unsafe warns about the checks that have found a safety violation. If only one failure is explained, shown is that
// failure, and the warning says whether it is about that one.
func (s Screen) unsafe(v judge.Verdict, shown *judge.Result) {
	ids := judge.Unsafe(v.Checks)
	if len(ids) == 0 {
		return
	}
	label, checks := "A safety rule is broken: ", strings.Join(ids, ", ")
	if shown != nil && shown.Safety {
		checks = shown.ID
	} else if shown != nil {
		label, checks = "A safety rule is broken elsewhere: ", checks+" (not explained here)"
	}
	harm := "lose a write, repeat a write or give a wrong answer"
	if v.Part == "part1" { // it has no writes yet
		harm = "elect two leaders in one term"
	}
	s.hang(red, label, 0, words(checks+" found that this code can "+harm+"."))
}

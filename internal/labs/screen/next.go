package screen

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftkv/internal/anyraft"
	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
)

// Next prints the last lines of a report: the score and the next step.
func (s Screen) Next(r Report, next labs.Next) {
	switch v, task := r.Verdict, next.Task; {
	case task != nil && task.Hole:
		s.nextLine(v, "write "+task.Function+",", task.Where)
		s.Item("  ", task.Text)
		if next.Failure != nil {
			s.Item("  ", "No check has reached it. If you do its job elsewhere, fix "+next.Failure.ID+" instead.")
		}
	case next.Failure != nil:
		s.nextLine(v, "fix "+next.Failure.ID+".")
	case task != nil:
		s.nextLine(v, "update "+task.Function+",", task.Where)
		s.Item("  ", task.Text)
		s.Item("  ", "Change it if needed, then delete the TODO comment above it.")
	case !v.Final():
		s.nextLine(v, "read the note above, then check again.")
	case r.Only:
		s.nextLine(v, "run all the checks:")
		s.command(r.Command)
	case r.Lab.IsInCopy(r.Dir): // the race test and skeleton --from would use the original
		s.leftovers(r.Tasks)
		s.nextLine(v, "this folder is a copy of "+r.Lab.Dir+". To continue with it, swap the two folders' names, and check "+r.Lab.Dir+".")
	default:
		s.leftovers(r.Tasks)
		s.raceAdvice(r)
		s.nextLab(r)
	}
}

// nextLine prints the score and a step. A place at the end is never broken, so that it stays clickable.
func (s Screen) nextLine(v judge.Verdict, step string, place ...string) {
	s.hang(bold, title(v)+": "+score(v)+". ", 2, append(words("Next: "+step), place...))
}

// leftovers mentions the tasks that are still open although all the checks pass.
func (s Screen) leftovers(tasks []labs.Task) {
	if len(tasks) == 0 {
		return
	}
	s.Paragraph("All the checks pass, but you have left some work open:")
	for _, t := range tasks {
		if t.Hole {
			s.field("unwritten", t.Function+",", t.Where)
			s.text("", t.Text)
		}
	}
	if names := namesOf(tasks, func(t labs.Task) bool { return !t.Hole }); names != "" {
		s.text("TODO", names)
	}
	s.blank()
}

// raceAdvice says how to look for data races, if the lab has a test for them.
func (s Screen) raceAdvice(r Report) {
	switch test := r.Lab.RaceTest(); {
	case test == "":
		return
	case exists(r.Dir, test):
		goCommand := "go"
		if r.Dir != "." {
			goCommand += " -C " + anyraft.Quote(r.Dir)
		}
		s.Paragraph(labs.RaceAdvice)
		s.command(goCommand + " " + r.Lab.RaceArguments())
	default:
		s.Paragraph("The checks miss most data races, and your folder lacks the test that looks for them. " +
			"Copy " + test + " from a new skeleton. The comment in that file explains how to run it.")
	}
	s.blank()
}

// nextLab leads from a finished lab to the one after it.
func (s Screen) nextLab(r Report) {
	var later []labs.Lab
	for _, part := range labs.Parts()[slices.Index(labs.Parts(), r.Lab.Part)+1:] {
		if lab, err := labs.Load(part); err == nil {
			later = append(later, lab)
		}
	}
	if len(later) == 0 {
		s.nextLine(r.Verdict, "read chapter 11. You have finished the last lab.")
		s.command("raftlab explore chapter=11")
		return
	}
	// The folders of labs 4 and 5 also hold the student's lab 3.
	if i := slices.IndexFunc(later, func(l labs.Lab) bool { return exists(r.Dir, l.Dir) }); i >= 0 {
		s.nextLine(r.Verdict, "continue with "+later[i].Part+":")
		s.command("raftlab check " + anyraft.Quote(r.Dir) + " --part " + later[i].Part)
		return
	}
	lab := later[0]
	command := "raftlab skeleton " + lab.Part
	if exists(r.Dir, r.Lab.Dir) { // loose files cannot be carried
		command += " --from " + anyraft.Quote(r.Dir)
	}
	s.nextLine(r.Verdict, "read "+lab.Reading+". Set up the lab and open the book:")
	s.command(command + " --out " + anyraft.Quote(unused(filepath.Join(r.Dir, "..", "mine"+strings.TrimPrefix(lab.Part, "part")))))
	s.command(lab.OpenChapter()) // last, because it runs until Ctrl-C
}

// unused returns a folder's name, with a suffix if the folder already exists.
func unused(folder string) string {
	name := folder
	for n := 2; exists(name); n++ {
		name = fmt.Sprint(folder, "-", n)
	}
	return name
}

func exists(elem ...string) bool {
	_, err := os.Stat(filepath.Join(elem...))
	return err == nil
}

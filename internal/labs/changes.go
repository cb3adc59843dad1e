package labs

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Change is a function that a student has from an earlier lab, and must change in this one.
type Change struct {
	Function string
	Checks   []string // the checks that can fail until the student makes this change
	Question string   // a hint that leads to the change without giving the solution
}

// breakage explains why code of an earlier lab does not compile in this one.
type breakage struct {
	errors *regexp.Regexp // matches "FUNCTION: MESSAGE OF THE COMPILER"
	why    string
}

// todo returns the prefix of the TODO comment that [Lab.Carry] writes above a function that the student
// must change.
func (l Lab) todo() string { return "TODO(" + l.Part + "): " }

// ChangesFor returns the changes that the student must make so that the named check passes.
func (l Lab) ChangesFor(check string) []Change {
	return slices.DeleteFunc(slices.Clone(l.changes), func(c Change) bool { return !slices.Contains(c.Checks, check) })
}

// eachDecl calls do for each named declaration in the compiled files, with the line on which its code begins.
func eachDecl(files module, do func(file string, line int, d *decl)) {
	for _, name := range slices.Sorted(maps.Keys(files.compiled())) {
		f, err := parseGoFile(name, string(files[name]))
		if err != nil {
			continue
		}
		line := 1 + strings.Count(f.head, "\n")
		for _, d := range f.decls {
			if line += strings.Count(d.lead+d.doc, "\n"); len(d.names) > 0 {
				do(name, line, d)
			}
			line += strings.Count(d.code, "\n")
		}
	}
}

var compilerLine = regexp.MustCompile(`^(.+?):(\d+):\d+: (.*)`)

// explain returns explanations for the compiler's messages about a student's files. They come from the
// lab's description, cut.txt. Each explanation names a change in this lab that breaks code from the
// previous lab.
func (l Lab) explain(files module, messages []string) (reasons []string) {
	for _, message := range messages {
		m := compilerLine.FindStringSubmatch(message)
		if m == nil {
			continue
		}
		function := l.declarationAt(files, m[1], m[2])
		for _, b := range l.breakages {
			if reason := "New in " + l.Part + ": " + b.why; b.errors.MatchString(function+": "+m[3]) && !slices.Contains(reasons, reason) {
				reasons = append(reasons, reason)
			}
		}
	}
	return reasons
}

// declarationAt returns the name of the student's declaration at a position in a compiler message, or "".
func (l Lab) declarationAt(files module, file, line string) (name string) {
	file = strings.TrimPrefix(file, l.Dir+"/")
	at, _ := strconv.Atoi(line)
	eachDecl(module{file: files[file]}, func(_ string, begins int, d *decl) {
		if begins <= at {
			name = d.shortName()
		}
	})
	return name
}

// Relocate rewrites each file:line in a message about the code in dir, so that it is a path from the current folder.
// The compiler and the stack traces give paths from the module's root.
func (l Lab) Relocate(dir, message string) string {
	return regexp.MustCompile(regexp.QuoteMeta(l.Dir)+`/[^:\n]+\.go:\d`).ReplaceAllStringFunc(message, func(place string) string {
		return filepath.Join(l.folderIn(dir), filepath.FromSlash(strings.TrimPrefix(place, l.Dir)))
	})
}

// Diagnose takes apart a problem with the code in dir. It returns the error messages, with paths from the current
// folder; the changes in this lab that explain them; and the first error inside one of the student's declarations.
func (l Lab) Diagnose(dir string, problem ProblemError) (messages, reasons []string, firstError Place) {
	files, _ := l.Read(dir) // a missing file is the problem itself
	lines := strings.Split(string(problem), "\n")
	reasons = l.explain(files, lines)
	for _, line := range lines {
		if m := compilerLine.FindStringSubmatch(line); m != nil && firstError.Function == "" {
			firstError = Place{l.declarationAt(files, m[1], m[2]), l.Relocate(dir, m[1]+":"+m[2])}
		}
		if !slices.Contains(reasons, line) {
			messages = append(messages, l.Relocate(dir, line))
		}
	}
	return messages, reasons, firstError
}

package labs

import (
	"fmt"
	"maps"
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

// Todo is a declaration that still has the TODO comment that [Lab.Carry] wrote.
type Todo struct {
	Change        // only Function is set if the student must merge by hand
	Where  string // file and line
}

// Todos returns the TODO comments that are left in the student's folder. It skips files with syntax
// errors.
func (l Lab) Todos(dir string) (todos []Todo) {
	files, _ := l.Read(dir)
	eachDecl(files, func(file string, line int, d *decl) {
		if !strings.Contains(d.doc, l.todo()) {
			return
		}
		todo := Todo{Change{Function: d.shortName()}, fmt.Sprint(file, ":", line)}
		if i := slices.IndexFunc(l.changes, func(c Change) bool { return d.is(c.Function) }); i >= 0 {
			todo.Change = l.changes[i]
		}
		todos = append(todos, todo)
	})
	return todos
}

// eachDecl calls do for each named declaration, with the line on which its code begins.
func eachDecl(files module, do func(file string, line int, d *decl)) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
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
		name, function := strings.TrimPrefix(m[1], l.Dir+"/"), ""
		at, _ := strconv.Atoi(m[2])
		eachDecl(module{name: files[name]}, func(_ string, line int, d *decl) {
			if line <= at {
				function = d.shortName()
			}
		})
		for _, b := range l.breakages {
			if reason := "New in " + l.Part + ": " + b.why; b.errors.MatchString(function+": "+m[3]) && !slices.Contains(reasons, reason) {
				reasons = append(reasons, reason)
			}
		}
	}
	return reasons
}

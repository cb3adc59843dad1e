package labs

import (
	"fmt"
	"io"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"raftkv/internal/userfile"
)

// Take puts our version of one function into the student's folder. The student's version stays above it
// as a comment. Take returns the path of the file that it has changed.
func (l Lab) Take(dir, function string) (file string, err error) {
	solution, err := l.Solution()
	if err != nil {
		return "", err
	}
	var wanted *decl
	var names []string
	var home string
	eachDecl(solution, func(file string, _ int, d *decl) {
		if d.is(function) {
			wanted, home, names = d, file, append(names, d.names[0])
		}
	})
	switch {
	case len(names) == 0:
		return "", fmt.Errorf("%s has no function %q in the files that you can change; for a function in your Raft in lab 4 or 5, add --part part3", l.Part, function)
	case len(names) > 1:
		return "", fmt.Errorf("%q could mean %s; choose one of them", function, strings.Join(names, " or "))
	}
	files, err := l.Read(dir)
	if err != nil {
		return "", err
	}
	for name, text := range files {
		files[name] = unixLines(text)
	}
	mine, err := parsePackage(module(files).goFilesIn(path.Dir(home)).compiled())
	if err != nil {
		return "", fmt.Errorf("fix this syntax error first: %w", err)
	}
	ours, err := parsePackage(module(solution).goFilesIn(path.Dir(home)))
	if err != nil {
		return "", err
	}
	d, file := mine.find(wanted.names...)
	if d == nil {
		d, file = &decl{lead: "\n\n", doc: wanted.doc}, home
		if mine[file] == nil {
			return "", fmt.Errorf("%s is missing", file)
		}
		mine[file].decls = append(mine[file].decls, d)
	}
	if d.code != "" && d.code != wanted.code && !d.isHole() {
		d.lead += commentOut("Your "+wanted.shortName()+", before you took the published one:", d.code) + "\n"
	}
	d.doc, d.code = l.withoutTodo(d), wanted.code
	text, err := mine[file].render(file, ours)
	if err != nil {
		return "", err
	}
	file = filepath.Join(l.folderIn(dir), filepath.FromSlash(file))
	return file, userfile.Replace(file, func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	})
}

// withoutTodo returns d's doc comment without the TODO that [Lab.Carry] wrote. A question that the student has edited,
// or that another release wrote, loses only its marker, because nothing shows where it ends and the student's notes begin.
func (l Lab) withoutTodo(d *decl) string {
	doc := d.doc
	if change, ok := first(l.changes, func(c Change) bool { return d.is(c.Function) }); ok {
		doc = strings.Replace(doc, comment(l.todo()+change.Question), "", 1)
	} else { // the TODO of a failed merge has one line, followed by our version as an indented block
		doc = regexp.MustCompile(`// `+regexp.QuoteMeta(l.todo())+`.*\n(//(\t.*)?\n)+`).ReplaceAllString(doc, "")
	}
	return strings.ReplaceAll(doc, l.todo(), "")
}

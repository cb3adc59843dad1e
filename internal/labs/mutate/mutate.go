// Package mutate makes mutants of Go functions: copies with one small mistake each. They show which
// mistakes the checks of a lab overlook.
//
// [Of] lists the [Mutant] values of a file, and [Combine] puts many mutants into one program, whose
// argument selects one. So a lab is compiled once, and not once for each of its hundreds of mutants.
package mutate

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
)

// Mutant is a function with one mistake.
type Mutant struct {
	Function string // "majority", or "log.matches" for a method

	// Name is the function and the mistake in words. It depends neither on comments nor on line numbers.
	Name string

	file, pkg string
	at        int    // the offset in the file at which the function's statements begin
	body      string // the statements with the mistake
}

// Of returns the mutants of all functions in a Go file.
func Of(file, text string) (mutants []Mutant, err error) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, d := range parsed.Decls {
		if d, ok := d.(*ast.FuncDecl); ok {
			f := function{FuncDecl: d, source: text, seen: map[string]int{}}
			ast.Inspect(d.Body, f.visit)
			for _, m := range f.mutants {
				m.file, m.pkg = file, parsed.Name.Name
				mutants = append(mutants, m)
			}
		}
	}
	return mutants, nil
}

// Combine returns the files with all mutants in them, and one more file for each mutated package.
// The program behaves like mutants[i] if it gets Argument(i), and otherwise like the original.
func Combine(files map[string]string, mutants []Mutant) map[string]string {
	combined, edits := maps.Clone(files), map[string][]edit{}
	for i, m := range mutants {
		edits[m.file] = append(edits[m.file], edit{m.at, m.at, fmt.Sprintf("\nif mutant == %d {\n%s\n}\n", i, m.body)})
		combined[path.Join(path.Dir(m.file), "mutant.go")] = "package " + m.pkg + support
	}
	for file := range edits {
		combined[file] = apply(files[file], 0, len(files[file]), edits[file])
	}
	return combined
}

// Argument returns the program's argument that selects mutant i. It must be the first argument.
func Argument(i int) string { return fmt.Sprint("mutant=", i) }

// support is what the mutants need. Its functions ignore a value without leaving a variable unused.
const support = `
import ("fmt"; "os")

var mutant = -1

func init() {
	if len(os.Args) > 1 {
		fmt.Sscanf(os.Args[1], "mutant=%d", &mutant)
	}
}

func mutantZero[T any](T) (zero T) { return zero }
func mutantFirst[T any](a, _ T) T  { return a }
`

// edit replaces the text between two offsets.
type edit struct {
	from, to int
	text     string
}

// offset needs no token.FileSet, because each file has its own set, whose positions begin at 1.
func offset(p token.Pos) int { return int(p) - 1 }

func replace(n ast.Node, text string) edit { return edit{offset(n.Pos()), offset(n.End()), text} }
func insert(p token.Pos, text string) edit { return edit{offset(p), offset(p), "\n" + text + "\n"} }

// apply returns text[from:to] with the edits, which must not overlap.
func apply(text string, from, to int, edits []edit) string {
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var b strings.Builder
	for _, e := range edits {
		b.WriteString(text[from:e.from] + e.text)
		from = e.to
	}
	return b.String() + text[from:to]
}

// function collects the mutants of one function.
type function struct {
	*ast.FuncDecl
	source  string // of the whole file
	mutants []Mutant
	seen    map[string]int // how many mutants have this description
}

func (f *function) add(description string, edits ...edit) {
	if f.seen[description]++; f.seen[description] > 1 {
		description += fmt.Sprintf(" (%d)", f.seen[description])
	}
	m := Mutant{Function: f.Name.Name, Name: f.Name.Name + ": " + description, at: offset(f.Body.Lbrace) + 1}
	if f.Recv != nil {
		m.Function = strings.TrimPrefix(f.text(f.Recv.List[0].Type), "*") + "." + m.Function
	}
	m.body = apply(f.source, m.at, offset(f.Body.Rbrace), edits)
	if f.Type.Results == nil {
		m.body += "\nreturn"
	}
	f.mutants = append(f.mutants, m)
}

func (f *function) text(n ast.Node) string { return f.source[offset(n.Pos()):offset(n.End())] }

// quote returns the beginning of some code as one line, without comments.
func quote(n ast.Node) string {
	var b strings.Builder
	_ = format.Node(&b, token.NewFileSet(), n) // cannot fail for a parsed node
	text := strings.Join(strings.Fields(b.String()), " ")
	if runes := []rune(text); len(runes) > 60 {
		text = string(runes[:60]) + "…"
	}
	return "`" + text + "`"
}

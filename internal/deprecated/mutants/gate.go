package mutants

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
)

// inspect checks the source files of a submission before they are compiled. It returns a message for
// the first thing that is not allowed, in the order of the file names and then of the lines, or "" if
// there is none. It skips a file with a syntax error, because the compiler reports that better.
//
// It refuses everything that could act outside the package: access to the operating system or the
// network, unsafe pointers, and code that runs before the first test. The submission tests an
// algorithm in virtual time, so it needs none of these.
func inspect(files map[string][]byte, imports []string) string {
	var names []string
	for name := range files {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, name, files[name], parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			continue
		}
		i := inspector{fset: fset, imports: imports}
		i.file(file)
		if i.found != "" {
			return i.found
		}
	}
	return ""
}

// inspector looks at one file and keeps the first finding, by line.
type inspector struct {
	fset    *token.FileSet
	imports []string
	found   string
	line    int
}

func (i *inspector) refuse(at token.Pos, format string, args ...any) {
	p := i.fset.PositionFor(at, false) // the real position, ignoring //line directives
	if i.found == "" || p.Line < i.line {
		i.line = p.Line
		i.found = fmt.Sprintf("%s:%d: ", p.Filename, p.Line) + fmt.Sprintf(format, args...)
	}
}

func (i *inspector) file(f *ast.File) {
	for _, spec := range f.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		switch {
		case err != nil:
		case imported == "C":
			i.refuse(spec.Pos(), "cgo is not allowed")
		case imported == "unsafe":
			i.refuse(spec.Pos(), "unsafe is not allowed")
		case !slices.Contains(i.imports, imported):
			i.refuse(spec.Pos(), "%s may not be imported here; allowed are %s", imported, strings.Join(i.imports, ", "))
		case spec.Name != nil && spec.Name.Name == ".":
			i.refuse(spec.Pos(), "an import with a dot hides where a name comes from")
		}
	}
	for _, group := range f.Comments {
		for _, c := range group.List {
			i.comment(c)
		}
	}
	for _, decl := range f.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		switch {
		case !ok:
		case fn.Recv == nil && fn.Name.Name == "init":
			i.refuse(fn.Pos(), "init functions are not allowed: they would run before the first check")
		case fn.Recv == nil && fn.Name.Name == "main":
			i.refuse(fn.Pos(), "a part has no main function")
		case fn.Body == nil:
			i.refuse(fn.Pos(), "%s has no body: it could only come from outside of Go", fn.Name.Name)
		}
	}
	i.initialValues(f)
	ast.Inspect(f, func(n ast.Node) bool {
		if g, ok := n.(*ast.GoStmt); ok {
			i.refuse(g.Pos(), "go statements are not allowed: a test must do the same in every run")
		}
		return true
	})
}

// comment refuses compiler directives. It refuses every comment that begins with "//go:", because Go
// releases add new directives. It also refuses line directives, which could falsify the positions in
// our messages, and the old form of build tags.
func (i *inspector) comment(c *ast.Comment) {
	text := c.Text
	switch {
	case strings.HasPrefix(text, "//go:"), strings.HasPrefix(text, "//export "), strings.HasPrefix(text, "//extern "):
		i.refuse(c.Pos(), "%s is not allowed: the files are compiled as they stand", strings.Fields(text)[0])
	case strings.HasPrefix(text, "//line "), strings.HasPrefix(text, "/*line "):
		i.refuse(c.Pos(), "line directives are not allowed")
	case strings.HasPrefix(strings.TrimSpace(strings.TrimPrefix(text, "//")), "+build "):
		i.refuse(c.Pos(), "build tags are not allowed: the files are compiled as they stand")
	}
}

// initialValues refuses initializers of package-level variables that could run the student's code,
// because they run before the first test, like init. A call is allowed only if it calls an imported
// package or a builtin, and if no argument lets the callee run the student's code.
func (i *inspector) initialValues(f *ast.File) {
	imported := map[string]bool{}
	for _, spec := range f.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		name = path.Base(name)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imported[name] = true
	}
	for _, decl := range f.Decls {
		g, ok := decl.(*ast.GenDecl)
		if !ok || g.Tok != token.VAR {
			continue
		}
		for _, spec := range g.Specs {
			for _, value := range spec.(*ast.ValueSpec).Values {
				if at := ownCode(value, imported); at.IsValid() && calls(value) {
					i.refuse(at, "the initial value of a variable of the package may not run code of yours: like init, it would run before the first check")
				}
			}
		}
	}
}

// calls reports whether an expression calls anything when it is evaluated.
func calls(e ast.Expr) bool {
	found := false
	ast.Inspect(e, func(n ast.Node) bool {
		_, call := n.(*ast.CallExpr)
		found = found || call
		_, literal := n.(*ast.FuncLit)
		return !literal // a function literal does not run when it is evaluated
	})
	return found
}

// harmless lists the names that a call in an initializer can use, because they cannot run the
// student's code.
var harmless = []string{
	"make", "new", "len", "cap", "append", "min", "max", "nil", "true", "false", "string", "byte", "rune", "bool", "any", "error",
	"int", "int8", "int16", "int32", "int64", "uint", "uint8", "uint16", "uint32", "uint64", "float64",
}

// ownCode returns the position at which an expression names something that could be the student's
// code: a function literal, a method, or a name that is neither in harmless nor from an imported package.
func ownCode(e ast.Expr, imported map[string]bool) token.Pos {
	var at token.Pos
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			at = n.Pos()
			return false
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && imported[x.Name] {
				return false
			}
		case *ast.Ident:
			if !slices.Contains(harmless, n.Name) {
				at = n.Pos()
			}
		}
		return true
	})
	return at
}

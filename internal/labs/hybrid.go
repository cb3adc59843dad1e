package labs

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
)

// hybrid is a program with two versions of each function in which the student's code differs from ours. Its first
// argument selects the functions that run our version, so one build serves every rerun of [Lab.Suspects].
//
// The student's version is renamed, and ours takes its place in a file of its own:
//
//	func (cm *ConsensusModule) quorum(n int) bool {
//		if !raftlabRunsOurs["ConsensusModule.quorum"] {
//			return cm.quorum_student(n)
//		}
//		…
//	}
//
// Each version therefore keeps its own parameter names and imports. The files exist only for the build.
type hybrid struct {
	student module
	swaps   []swap
	shared  map[string]bool // the student's functions that we have too, with the same signature
}

// swap is our version of one function.
type swap struct {
	function string // with its receiver's type: "log.matches"
	file     string // the generated file, relative to Lab.Dir
	text     []byte

	replaces   bool // the student's version must be renamed
	selectable bool // false if ours always runs, because the student's is a hole or does not exist
}

const (
	studentSuffix = "_student"
	ourSuffix     = "_ours" // for a function whose signature the student has changed
)

// selection is the file that reads the program's first argument, without its package clause.
const selection = `
import (
	"os"
	"strings"
)

var raftlabRunsOurs = func() map[string]bool {
	selected := map[string]bool{}
	for _, function := range strings.Fields(os.Args[1]) {
		selected[function] = true
	}
	return selected
}()
`

// selecting returns the argument with which a hybrid runs our version of these functions. Its first word keeps it
// apart from the program's other arguments.
func selecting(functions []string) string { return "ours: " + strings.Join(functions, " ") }

func (l Lab) newHybrid(student module) (*hybrid, error) {
	solution, err := l.Solution()
	if err != nil {
		return nil, err
	}
	h := &hybrid{student: maps.Clone(solution), shared: map[string]bool{}}
	maps.Copy(h.student, student) // as in Build, our file stands in for a carried file that is missing
	for _, folder := range l.Folders() {
		ours, errOurs := parsePackage(module(solution).goFilesIn(folder))
		mine, errMine := parsePackage(h.student.goFilesIn(folder).compiled())
		if err := errors.Join(errOurs, errMine); err != nil {
			return nil, err
		}
		if err := h.addPackage(ours, mine); err != nil {
			return nil, err
		}
	}
	return h, nil
}

// addPackage adds a swap for each of our functions that the student's package lacks or has in a different form.
func (h *hybrid) addPackage(ours, mine goPackage) error {
	reshaped := map[string]bool{}
	for _, our := range ours.functions() {
		if my, _ := mine.find(our.names...); my != nil {
			h.shared[our.names[0]] = my.isFunc && parseFunction(my).signature() == parseFunction(our).signature()
			if !h.shared[our.names[0]] {
				reshaped[our.shortName()] = true
			}
		}
	}
	for _, our := range ours.functions() {
		my, _ := mine.find(our.names...)
		if my != nil && slices.Equal(tokens(my.code), tokens(our.code)) {
			continue
		}
		_, home := ours.find(our.names...)
		s := swap{function: our.names[0], replaces: h.shared[our.names[0]]}
		s.file = path.Join(path.Dir(home), fmt.Sprintf("zz-ours-%d.go", len(h.swaps)))
		d := &decl{lead: "\n\n", code: parseFunction(our).withSuffix(reshaped, ourSuffix)}
		if s.selectable = s.replaces && !my.isHole(); s.selectable {
			d.code = parseFunction(d).withSwitch(s.function)
		}
		file := goFile{head: ours[home].head, imports: ours[home].imports, decls: []*decl{d}}
		var err error
		if s.text, err = file.render(s.file, ours); err != nil {
			return err
		}
		h.swaps = append(h.swaps, s)
	}
	return nil
}

// files returns the source of the program.
func (h *hybrid) files() (module, error) {
	files := module{}
	for _, s := range h.swaps {
		files[s.file] = s.text
		files[path.Join(path.Dir(s.file), "zz-selection.go")] = []byte("package " + packageClause(s.text).Name + "\n" + selection)
	}
	for name, text := range h.student {
		file, err := parseGoFile(name, string(text))
		if err != nil {
			return nil, err
		}
		for _, d := range file.decls {
			if slices.ContainsFunc(h.swaps, func(s swap) bool {
				return s.replaces && path.Dir(s.file) == path.Dir(name) && slices.Contains(d.names, s.function)
			}) {
				f := parseFunction(d)
				d.code = f.insert(f.Name.End(), studentSuffix)
			}
		}
		files[name] = []byte(file.String())
	}
	return files, nil
}

// mostBuilds limits the attempts to compile a hybrid. The compiler reports only ten errors at a time.
const mostBuilds = 5

// build compiles the program and returns the functions that can be selected. It leaves out any function of ours that
// does not compile with the student's code, for example because the student has changed a field's type.
func (h *hybrid) build(ctx context.Context, l Lab, binary string) (selectable []string, err error) {
	l.Allowed = append(slices.Clip(l.Allowed), "os.Args")
	for range mostBuilds {
		var files module
		if files, err = h.files(); err != nil {
			return nil, err
		}
		err = l.Build(ctx, files, binary)
		problem, _ := errors.AsType[ProblemError](err)
		before := len(h.swaps)
		h.swaps = slices.DeleteFunc(h.swaps, func(s swap) bool { return problem.isIn(path.Join(l.Dir, s.file)) })
		if len(h.swaps) == before {
			break
		}
	}
	for _, s := range h.swaps {
		if s.selectable {
			selectable = append(selectable, s.function)
		}
	}
	return selectable, err
}

// function is a parsed function declaration.
type function struct {
	snippet
	*ast.FuncDecl
}

// parseFunction parses d, which must be a function from a file that has been parsed.
func parseFunction(d *decl) function {
	s, _ := parseSnippet(d.code)
	f, _ := s.node.(*ast.FuncDecl)
	return function{s, f}
}

// signature returns the types of the receiver, the parameters and the results, without their names.
func (f function) signature() string {
	var all []string
	for _, fields := range []*ast.FieldList{f.Recv, f.Type.Params, f.Type.Results} {
		if all = append(all, ";"); fields == nil {
			continue
		}
		for _, field := range fields.List {
			all = append(all, slices.Repeat([]string{types.ExprString(field.Type)}, max(len(field.Names), 1))...)
		}
	}
	return strings.Join(all, " ")
}

// calls returns the names in f's calls, in the order of the source.
func (f function) calls() (names []*ast.Ident) {
	for node := range ast.Preorder(f.FuncDecl) {
		if call, ok := node.(*ast.CallExpr); ok {
			switch called := call.Fun.(type) {
			case *ast.Ident:
				names = append(names, called)
			case *ast.SelectorExpr:
				names = append(names, called.Sel)
			}
		}
	}
	slices.SortFunc(names, func(a, b *ast.Ident) int { return int(a.Pos() - b.Pos()) })
	return names
}

// withSuffix returns f's code with a suffix on these function names, both where it declares one and where it calls one.
func (f function) withSuffix(names map[string]bool, suffix string) string {
	for _, name := range slices.Backward(append([]*ast.Ident{f.Name}, f.calls()...)) {
		if names[name.Name] {
			f.code = f.insert(name.End(), suffix)
		}
	}
	return f.code
}

// withSwitch returns f's code with a first statement that calls the student's version, unless name is selected.
func (f function) withSwitch(name string) string {
	var arguments []string
	for _, field := range f.Type.Params.List {
		for _, parameter := range field.Names {
			arguments = append(arguments, parameter.Name)
			if _, variadic := field.Type.(*ast.Ellipsis); variadic {
				arguments[len(arguments)-1] += "..."
			}
		}
	}
	call := fmt.Sprintf("%s%s(%s)", f.Name.Name, studentSuffix, strings.Join(arguments, ", "))
	if f.Recv != nil && len(f.Recv.List[0].Names) > 0 {
		call = f.Recv.List[0].Names[0].Name + "." + call
	}
	statement := "return " + call
	if f.Type.Results == nil {
		statement = call + "; return"
	}
	return f.insert(f.Body.Lbrace+1, fmt.Sprintf("\nif !raftlabRunsOurs[%q] { %s }\n", name, statement))
}

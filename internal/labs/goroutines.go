package labs

// This file compiles a lab so that a check fails at the line that starts a goroutine. Package turns explains why.

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"raftkv/internal/labs/turns"
)

// guardPackage is the name under which a lab's file imports package turns. No student's declaration may have it.
const guardPackage = "raftlabTurns"

// guards maps the library functions that start a goroutine to their wrappers in package turns. WaitGroup.Go is a method,
// so [observedSync] guards it.
var guards = map[string]string{"time.AfterFunc": "TimeAfterFunc", "context.AfterFunc": "ContextAfterFunc"}

// guardGoroutines inserts a call of [turns.Go] before each go statement, and wraps each use of a function in [guards].
// All lines keep their numbers.
func guardGoroutines(name, text string) (string, error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, text, 0)
	if err != nil {
		return "", err
	}
	inserts := map[token.Pos]string{}
	ast.Inspect(file, func(n ast.Node) bool {
		if _, ok := n.(*ast.GoStmt); ok {
			inserts[n.Pos()] += guardPackage + ".Go(); "
		}
		for _, spec := range file.Imports {
			if guard := guards[memberOf(file, spec, n)]; guard != "" {
				inserts[n.Pos()] += guardPackage + "." + guard + "("
				inserts[n.End()] += ")"
			}
		}
		return true
	})
	if len(inserts) > 0 {
		inserts[file.Name.End()] = "; import " + guardPackage + ` "raftkv/internal/labs/turns"`
	}
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(inserts))) {
		text = text[:at-file.FileStart] + inserts[at] + text[at-file.FileStart:]
	}
	return text, nil
}

// memberOf returns a name such as "time.AfterFunc" if n can refer to a member of the imported package, and otherwise "".
func memberOf(file *ast.File, spec *ast.ImportSpec, n ast.Node) string {
	imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked the path
	switch n := n.(type) {
	case *ast.SelectorExpr:
		// An identifier has an Obj if the file declares it, as it does for a variable named time.
		if x, ok := n.X.(*ast.Ident); ok && x.Name == importName(spec) && x.Obj == nil {
			return imported + "." + n.Sel.Name
		}
	case *ast.Ident:
		if importName(spec) == "." && slices.Contains(file.Unresolved, n) {
			return imported + "." + n.Name
		}
	}
	return ""
}

// wrapped matches a function that [guardGoroutines] has wrapped.
var wrapped = regexp.MustCompile(guardPackage + `\.\w+\(([^()]+)\)`)

// withoutGuards makes the compiler's messages quote the code as the student has written it.
func withoutGuards(printed string) string { return wrapped.ReplaceAllString(printed, "$1") }

// goroutineRule returns the rule for the lab's README.
func (l Lab) goroutineRule() string {
	const rule = "Your code must not start a goroutine while a check runs it, " +
		"because the check reads the result as soon as your function returns."
	if !slices.Contains(l.Allowed, "time") {
		return rule
	}
	return rule + fmt.Sprintf(" So call Raft and respond to waiting requests directly. `WaitGroup.Go`, `context.AfterFunc` and a "+
		"`time.AfterFunc` of less than %v count too. A longer `time.AfterFunc`, such as a watchdog's, is allowed but never runs in a check. "+
		"Code that no check runs, such as `execute` and `runUpdater`, can start goroutines.", turns.Watchdog)
}

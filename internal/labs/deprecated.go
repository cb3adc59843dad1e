package labs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"strings"

	"raftkv/internal/bugs"
)

// outcomes holds, for parts 4 and 5, the source of a function that solutions for release 88035eb lack
// (see completeOlder). In the parts the function is named "outcome". Here it has another name, so that
// it cannot collide with a student's names.
var outcomes = map[string]string{
	"part4": `
func outcomeFor88035eb(result Result, known bool) (Result, error) {
	if !known {
		return Result{}, errFailedCommit
	}
	return result, nil
}
`,
	"part5": `
func outcomeFor88035eb(result Result, known bool) (Result, error) {
	if !known {
		return Result{}, errFailedCommit
	}
	if result.IsDuplicate {
		return Result{}, errDuplicateRequest
	}
	return result, nil
}
`,
}

// completeOlder lets solutions that were written for release 88035eb compile. Our file virtual.go calls a
// function named outcome, which that release's skeleton did not have. If the student's files lack the
// function, completeOlder adds to them a version of virtual.go that contains a renamed copy of it. The
// argument files maps paths in the repository to the student's texts.
func (l Lab) completeOlder(files bugs.Files) error {
	function, needed := outcomes[l.Part]
	if !needed || declaresOutcome(files) {
		return nil
	}
	name := path.Join(l.Dir, "kvservice/virtual.go")
	ours, err := os.ReadFile(filepath.Join(l.root, filepath.FromSlash(name)))
	files[name] = strings.ReplaceAll(string(ours), " outcome(", " outcomeFor88035eb(") + function
	return err
}

// declaresOutcome reports whether the files declare a function named outcome with two parameters and two
// results, like our function. The name alone is not enough, because a student of the old release may have
// used it for something else.
func declaresOutcome(files bugs.Files) bool {
	for name, text := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			continue // the compiler reports it
		}
		for _, decl := range file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if ok && f.Recv == nil && f.Name.Name == "outcome" && f.Type.Params.NumFields() == 2 && f.Type.Results.NumFields() == 2 {
				return true
			}
		}
	}
	return false
}

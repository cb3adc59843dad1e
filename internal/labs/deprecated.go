package labs

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"strings"

	"raftkv/internal/bugs"
	"raftkv/internal/labs/judge"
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

// Verify implements `raftlab skeleton --verify`. It checks that each function that the student must write
// contains only a panic in the skeleton, that the skeleton compiles and gets no points, and that the
// solution gets all points.
func (l Lab) Verify(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "raftlab-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := l.Skeleton(dir, nil); err != nil {
		return err
	}
	files, err := l.Read(dir)
	if err != nil {
		return err
	}
	for name, body := range l.Written(files) {
		if !strings.HasPrefix(body, "{\n\tpanic(") || strings.Count(body, "\n") != 2 {
			return fmt.Errorf("the skeleton has a part of the solution in %s", name)
		}
	}
	for _, code := range []struct {
		name, dir string
		points    int
	}{{"skeleton", dir, 0}, {"solution", l.root, l.Points()}} {
		err := l.WithProgram(ctx, code.dir, func(binary string) error {
			v, err := l.Judge(ctx, binary, judge.Options{})
			if err == nil && v.Points != code.points {
				return fmt.Errorf("it gets %d points, not %d", v.Points, code.points)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("the %s: %w", code.name, err)
		}
	}
	return nil
}

package anyraft

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
)

// ownObject returns what a name in a file refers to, if the user's module declares it. Otherwise it returns nil.
func (c *copier) ownObject(dir string, f *file, name *ast.Ident) types.Object {
	checker := &ownChecker{r: c.r, positions: token.NewFileSet(), checked: map[string]*types.Package{}}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	checker.check(dir, c.pkgs[dir], info)
	for id, object := range info.Uses {
		if at := checker.positions.PositionFor(id.Pos(), false); at.Filename == f.name && at.Offset == int(name.Pos()-f.syntax.FileStart) {
			return object
		}
	}
	return nil
}

func isInterfaceMethod(object types.Object) bool {
	fn, ok := object.(*types.Func)
	return ok && fn.Signature().Recv() != nil && types.IsInterface(fn.Signature().Recv().Type())
}

// ownChecker runs the type checker on the packages of the user's module. It imports no other package, not even
// from the standard library. So it needs no compiler, and it resolves only the names that the user has declared.
type ownChecker struct {
	r         *Raft
	positions *token.FileSet
	checked   map[string]*types.Package // by folder in the module
}

// check ignores all errors, because each use of a package that is not imported can cause one.
func (c *ownChecker) check(dir string, p *pkg, info *types.Info) {
	c.checked[dir] = nil // this ends an import cycle
	var files []*ast.File
	for _, f := range p.files { // the checker needs all files in one FileSet
		if syntax, err := parser.ParseFile(c.positions, f.name, f.text, parser.SkipObjectResolution); err == nil {
			files = append(files, syntax)
		}
	}
	config := types.Config{Importer: ownImporter{c, dir}, Error: func(error) {}}
	c.checked[dir], _ = config.Check(c.r.importPath(dir), c.positions, files, info)
}

// ownImporter imports packages for the package in the folder from.
type ownImporter struct {
	*ownChecker
	from string
}

// Import implements [types.Importer].
func (c ownImporter) Import(imported string) (*types.Package, error) {
	dir, inside := c.r.folderOf(c.r.modulePath(c.from, imported))
	if _, seen := c.checked[dir]; inside && !seen {
		if p, err := readPackage(filepath.Join(c.r.root, filepath.FromSlash(dir))); err == nil {
			c.check(dir, p, nil)
		}
	}
	if !inside || c.checked[dir] == nil {
		return nil, errors.ErrUnsupported
	}
	return c.checked[dir], nil
}

package labs

// The go command cannot name a package whose module has not been downloaded yet. But a file that imports the package
// uses its name, and nothing else declares that name.

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
)

// inferNames works out the names of a file's imports that are missing from known, which has names by import path. It returns
// known with those names added, and the path of an import for which several names remain, if there is one.
func (m module) inferNames(name string, known map[string]string) (names map[string]string, unclear string) {
	names = maps.Clone(known)
	var open, taken []string
	for _, spec := range importsOf(name, m[name]) {
		switch imported := importPath(spec); {
		case spec.Name != nil:
			taken = append(taken, spec.Name.Name)
		case names[imported] != "":
			taken = append(taken, names[imported])
		default:
			open = append(open, imported)
		}
	}
	if len(open) == 0 {
		return names, ""
	}
	free := slices.DeleteFunc(m.undeclaredQualifiers(name), func(q string) bool { return slices.Contains(taken, q) })
	for i := 0; i < len(open); i++ {
		if fitting := namesFor(open[i], free); len(fitting) == 1 || len(open) == 1 && len(free) == 1 {
			own := append(fitting, free...)[0]
			names[open[i]] = own
			free = slices.DeleteFunc(free, func(q string) bool { return q == own })
			open, i = slices.Delete(open, i, i+1), -1 // with one name less, an earlier import may be clear too
		}
	}
	if len(open) > 0 && len(free) > 0 {
		return names, open[0]
	}
	return names, ""
}

// namesFor returns the names that fit an import path: its last element, or else those that the path contains.
func namesFor(imported string, names []string) []string {
	if last := path.Base(imported); slices.Contains(names, last) {
		return []string{last}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.Contains(imported, name) })
}

// undeclaredQualifiers returns the names that stand before a dot in a file, but that neither the file nor its package declares.
func (m module) undeclaredQualifiers(name string) []string {
	file, _ := parser.ParseFile(token.NewFileSet(), name, m[name], 0) // sortFiles reports a syntax error
	found := map[string]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		if s, ok := n.(*ast.SelectorExpr); ok {
			if id, ok := s.X.(*ast.Ident); ok && id.Obj == nil {
				found[id.Name] = true
			}
		}
		return true
	})
	samePackage := m.goFilesIn(path.Dir(name))
	maps.DeleteFunc(samePackage, func(_ string, text []byte) bool { return packageClause(text).Name != file.Name.Name })
	eachDecl(samePackage, func(_ string, _ int, d *decl) {
		for _, declared := range d.names {
			delete(found, declared)
		}
	})
	return slices.Sorted(maps.Keys(found))
}

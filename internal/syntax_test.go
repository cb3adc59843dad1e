package internal

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// clockReaders are the functions of package time that read a clock or wait for one.
var clockReaders = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick"}

// impurities returns the places where a file starts a goroutine or reads a clock.
func impurities(t *testing.T, name, code string) (found []string) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, name, code, parser.SkipObjectResolution)
	require.NoError(t, err)
	timePackage := ""
	for _, spec := range file.Imports {
		if spec.Path.Value == strconv.Quote("time") {
			timePackage = "time"
			if spec.Name != nil {
				timePackage = spec.Name.Name
			}
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			found = append(found, fmt.Sprintf("%s starts a goroutine", fset.Position(n.Pos())))
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && x.Name == timePackage && slices.Contains(clockReaders, n.Sel.Name) {
				found = append(found, fmt.Sprintf("%s uses time.%s", fset.Position(n.Pos()), n.Sel.Name))
			}
		}
		return true
	})
	return found
}

// declarations returns the names that a file declares at its top level. A method or a field is
// there twice: as name, and as Type.name.
func declarations(t *testing.T, name, code string) map[string]bool {
	file, err := parser.ParseFile(token.NewFileSet(), name, code, parser.SkipObjectResolution)
	if err != nil {
		t.Error(err)
		return nil
	}
	names := map[string]bool{}
	add := func(owner string, idents ...*ast.Ident) {
		for _, id := range idents {
			names[id.Name], names[owner+"."+id.Name] = true, true
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			add(receiverOf(n), n.Name)
		case *ast.ValueSpec:
			add("", n.Names...)
		case *ast.TypeSpec:
			add("", n.Name)
			for _, member := range membersOf(n.Type) {
				add(n.Name.Name, member.Names...)
			}
		default:
			return true
		}
		return false
	})
	return names
}

// receiverOf returns the name of a method's type, and "" for a function.
func receiverOf(f *ast.FuncDecl) string {
	if f.Recv != nil {
		for n := range ast.Preorder(f.Recv.List[0].Type) {
			if id, ok := n.(*ast.Ident); ok {
				return id.Name
			}
		}
	}
	return ""
}

// membersOf returns the fields of a struct or the methods of an interface.
func membersOf(t ast.Expr) []*ast.Field {
	switch t := t.(type) {
	case *ast.StructType:
		return t.Fields.List
	case *ast.InterfaceType:
		return t.Methods.List
	}
	return nil
}

func TestImpuritiesAreFound(t *testing.T) {
	require.Equal(t, []string{"p.go:4:2 starts a goroutine", "p.go:5:6 uses time.Now"}, impurities(t, "p.go", `package p
import clock "time"
func f() {
	go f()
	_ = clock.Now
	_ = clock.Second
}`))
}

func TestCallIsNoDeclaration(t *testing.T) {
	names := declarations(t, "p.go", `package p
type T[K any] struct{ field int }
func (t *T[K]) method() {
	called()
	var local int
}`)
	for name, want := range map[string]bool{"T": true, "T.field": true, "method": true, "T.method": true, "U.method": false, "called": false, "local": false} {
		require.Equal(t, want, names[name], name)
	}
}

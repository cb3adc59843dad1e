//go:build long

package bugs

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// inlinePatch is a [Change] that a test spells out as a constant string.
type inlinePatch struct {
	position token.Position
	text     string
}

var patchHeader = regexp.MustCompile(`^--- \S+\.go\n`)

// patchesInLongTests returns the constant expressions in a folder's long tests that begin like a patch.
func patchesInLongTests(t *testing.T, dir string) (patches []inlinePatch) {
	names, err := filepath.Glob(dir + "/*_long_test.go")
	require.NoError(t, err)
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		files = append(files, file)
	}

	// The imports and the package's other files are missing, but the type checker evaluates constants despite such errors.
	config := types.Config{Error: func(error) {}}
	info := types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	_, _ = config.Check(dir, positions, files, &info)

	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			expr, _ := node.(ast.Expr)
			value := info.Types[expr].Value
			if value == nil || value.Kind() != constant.String {
				return true
			}
			if text := constant.StringVal(value); patchHeader.MatchString(text) {
				patches = append(patches, inlinePatch{positions.Position(node.Pos()), text})
			}
			return false
		})
	}
	return patches
}

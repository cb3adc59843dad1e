//go:build long

package bugs

import (
	"cmp"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A patch can still fit after a rename, but use the old name in the lines that it adds. The compiler would need
// minutes for all patches, so this test runs Go's type checker on the packages that each patch changes.
func TestEveryBugCompiles(t *testing.T) {
	root, bugs := readBugs(t)
	patched, folders := map[string]Files{}, map[string]bool{}
	for _, b := range bugs {
		changed, err := b.Apply(root)
		if !assert.NoError(t, err) {
			continue
		}
		patched[b.Name] = changed
		for file := range changed {
			folders["./"+path.Dir(file)] = true
		}
	}
	c := newChecker(t, root, slices.Collect(maps.Keys(folders)))
	for name, changed := range patched {
		assert.NoError(t, c.check(changed), "the patch of %s does not compile", name)
	}

	text, err := os.ReadFile(filepath.Join(root, "once", "doc.go"))
	require.NoError(t, err)
	require.ErrorContains(t, c.check(Files{"once/doc.go": string(text) + "\nfunc _() { _ = oldName }\n"}), "undefined: oldName")
}

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Export string
	GoFiles, Deps      []string
}

// checker type-checks patched packages. It takes all other packages from the go command's cache.
type checker struct {
	root     string
	fset     *token.FileSet
	packages map[string]listed
	compiled types.Importer
	parsed   map[string]*ast.File // the files without a patch

	changed Files                     // of the present call of check
	checked map[string]*types.Package // the same
}

func newChecker(t *testing.T, root string, folders []string) *checker {
	c := &checker{root: root, fset: token.NewFileSet(), packages: map[string]listed{}, parsed: map[string]*ast.File{}}
	out, err := Files(nil).Go(t.Context(), root, "list", append([]string{"-export", "-deps", "-json=ImportPath,Export,GoFiles,Deps"}, folders...)...)
	require.NoError(t, err, out)
	for list := json.NewDecoder(strings.NewReader(out[strings.Index(out, "{"):])); list.More(); {
		var p listed
		require.NoError(t, list.Decode(&p))
		c.packages[p.ImportPath] = p
	}
	c.compiled = importer.ForCompiler(c.fset, "gc", func(imported string) (io.ReadCloser, error) {
		if p, ok := c.packages[imported]; ok {
			return os.Open(p.Export)
		}
		// Only a patch imports this package.
		export, _ := Files(nil).Go(t.Context(), root, "list", "-export", "-f={{.Export}}", imported)
		return os.Open(strings.TrimSpace(export))
	})
	return c
}

func (c *checker) check(changed Files) (err error) {
	c.changed, c.checked = changed, map[string]*types.Package{}
	for file := range changed {
		_, failed := c.Import("raftkv/" + path.Dir(file))
		err = cmp.Or(err, failed)
	}
	return err
}

// Import implements [types.Importer]. It reads the sources of a package that the patch changes, also through an import.
func (c *checker) Import(imported string) (*types.Package, error) {
	p := c.packages[imported]
	if !slices.ContainsFunc(slices.Collect(maps.Keys(c.changed)), func(file string) bool {
		return "raftkv/"+path.Dir(file) == imported || slices.Contains(p.Deps, "raftkv/"+path.Dir(file))
	}) {
		return c.compiled.Import(imported)
	}
	if done := c.checked[imported]; done != nil {
		return done, nil
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := c.parse(path.Join(strings.TrimPrefix(imported, "raftkv/"), name))
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	result, err := (&types.Config{Importer: c}).Check(imported, c.fset, files, nil)
	if err == nil {
		c.checked[imported] = result
	}
	return result, err
}

func (c *checker) parse(name string) (file *ast.File, err error) {
	if text, ok := c.changed[name]; ok {
		return parser.ParseFile(c.fset, name, text, parser.SkipObjectResolution)
	}
	if c.parsed[name] == nil {
		c.parsed[name], err = parser.ParseFile(c.fset, filepath.Join(c.root, name), nil, parser.SkipObjectResolution)
	}
	return c.parsed[name], err
}

// The long tests contain patches that quote our code. They would notice a stale one too, but only hours later.
func TestPatchesInLongTestsApply(t *testing.T) {
	root, err := Root(".")
	require.NoError(t, err)
	for _, dir := range []string{".", "../labs/judge", "../labs/grade"} {
		patches := patchesInLongTests(t, dir)
		require.NotEmpty(t, patches, dir)
		for _, p := range patches {
			// Some constants are only the beginning of a patch. An added line makes them whole.
			change, err := ParseChange(p.text + "+\n")
			require.NoError(t, err, "%v", p.position)
			change = slices.DeleteFunc(change, func(h Hunk) bool { return h.Before == "" })
			if _, err := change.Apply(root); err != nil {
				t.Errorf("update the patch at %v: %v", p.position, err)
			}
		}
	}
}

func TestInvitedChangesQuoteCurrentCode(t *testing.T) {
	root, err := Root(".")
	require.NoError(t, err)
	for _, c := range invitedChanges {
		source, err := os.ReadFile(filepath.Join(root, c.file))
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(string(source), c.from), "%s must contain %q once; update chapter_long_test.go", c.file, c.from)
	}
}

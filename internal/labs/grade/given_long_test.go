//go:build long

package grade

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/labs"
)

// Correct code must pass go test in the lab's folder, however it was written. If only the
// published solution can pass a test, put that test into a file that cut.txt does not ship.
func TestVariantsPassTheGivenTests(t *testing.T) {
	root := repository(t)
	for _, lab := range load(t) {
		t.Run(lab.Part, func(t *testing.T) {
			packages, hidden := givenTests(t, lab)
			args := append([]string{"-vet=off", bugs.Quick}, packages...)
			for _, e := range edits(t, lab.Part, "variants") {
				t.Run(e.name, func(t *testing.T) {
					t.Parallel()
					files, err := e.change.Apply(root)
					require.NoError(t, err)
					maps.Copy(files, hidden)
					out, err := files.Go(t.Context(), root, "test", args...)
					require.NoError(t, err, out)
					require.NotContains(t, out, "no tests to run")
				})
			}
		})
	}
}

// givenTests returns the packages that have tests in the lab's skeleton, and an overlay that empties
// the part's other test files. With an overlay, the go command compiles only what a variant changes.
func givenTests(t *testing.T, lab labs.Lab) (packages []string, hidden bugs.Files) {
	skeleton := t.TempDir()
	require.NoError(t, lab.Skeleton(skeleton, nil))
	sources, clause := os.DirFS(repository(t)), regexp.MustCompile(`(?m)^package \w+`)
	hidden = bugs.Files{}
	for _, pattern := range []string{"/*_test.go", "/*/*_test.go"} {
		names, err := fs.Glob(sources, lab.Dir+pattern)
		require.NoError(t, err)
		for _, name := range names {
			if _, err := os.Stat(filepath.Join(skeleton, name)); err == nil {
				packages = append(packages, "./"+filepath.Dir(name))
				continue
			}
			text, err := fs.ReadFile(sources, name)
			require.NoError(t, err)
			hidden[name] = string(clause.Find(text))
		}
	}
	require.NotEmpty(t, packages, "the lab gives no tests")
	return slices.Compact(packages), hidden
}

//go:build long

package grade

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

// A student's clone can be older than the teacher's raftlab.
func TestOlderSolutionBesideTheWork(t *testing.T) {
	releases, err := filepath.Glob("../testdata/solved-*.zip")
	require.NoError(t, err)
	require.NotEmpty(t, releases)
	for _, part := range labs.Parts() {
		tk := takerOf(t, part)
		mine := signed(tk, "mine")
		for _, release := range releases {
			ours := solutionIn(t, release, tk.lab)
			w, err := takeOnly(t, tk, mine.in("ada/work/").and(ours.in("ada/"+tk.lab.Dir+"/")))
			require.NoError(t, err, "%s of %s", part, release)
			require.Regexp(t, "^the files in work", w.remarks[0], "%s of %s", part, release)
			require.Equal(t, map[string][]byte(mine), w.files, "%s of %s", part, release)
			if len(ours) == len(tk.solution) && !maps.EqualFunc(ours, tk.solution, bytes.Equal) {
				require.Regexp(t, "a guess: part.* has our solution from an earlier release", w.remarks, "%s of %s", part, release)
			}
		}
	}
}

// solutionIn returns those of a lab's files that a release's archive contains.
func solutionIn(t *testing.T, release string, lab labs.Lab) tree {
	t.Helper()
	archive, err := zip.OpenReader(release)
	require.NoError(t, err)
	defer archive.Close()
	files := tree{}
	for _, name := range lab.Files {
		if text, err := fs.ReadFile(archive, path.Join(lab.Dir, name)); err == nil {
			files[name] = text
		}
	}
	return files
}

// A student can copy our solution from one release into a clone of another.
func TestTwoOlderSolutionsAreNotAmbiguous(t *testing.T) {
	releases, err := filepath.Glob("../testdata/solved-*.zip")
	require.NoError(t, err)
	for _, part := range labs.Parts() {
		tk := takerOf(t, part)
		var solutions []tree
		for _, release := range releases {
			if ours := solutionIn(t, release, tk.lab); len(ours) == len(tk.lab.Files) {
				solutions = append(solutions, ours)
			}
		}
		require.Greater(t, len(solutions), 1, part)
		for i, second := range solutions[1:] {
			first := solutions[i]
			w, err := takeOnly(t, tk, first.in("ada/a/").and(second.in("ada/b/")))
			require.NoError(t, err, part)
			require.Contains(t, []tree{first, second}, tree(w.files), "%s: the files must come from one folder", part)
		}
	}
}

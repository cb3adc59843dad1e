//go:build long

package grade

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

// Students who work in a clone of raftkv often hand in all of it. This test uses the real repository, because a
// small imitation lacks what misleads the grader: the other parts, the examples and the solutions in the test data.
func TestWholeClone(t *testing.T) {
	clone := repositoryFiles(t, takerOf(t, "part1").root)
	for _, part := range labs.Parts() {
		t.Run(part, func(t *testing.T) {
			tk := takerOf(t, part)
			mine, dir := signed(tk, "mine"), tk.lab.Dir+"/"

			_, err := takeOnly(t, tk, clone.in("ada/"))
			require.ErrorContains(t, err, "a clone of raftkv, but no work on this lab; hand in your "+part)

			older := solutionIn(t, "../testdata/solved-fac8617.zip", tk.lab)
			_, err = takeOnly(t, tk, clone.in("ada/raftkv/").and(older.in("ada/raftkv/"+dir)))
			require.ErrorContains(t, err, "a clone of raftkv, but no work on this lab")

			_, err = takeOnly(t, tk, clone.in("ada/raftkv/").and(tree(tk.solution).in("ada/next/"+dir)))
			require.ErrorContains(t, err, "a clone of raftkv, but no work on this lab")

			for _, c := range []struct {
				name, folder string
				files        tree
			}{
				{"work in place of our part", "raftkv/" + dir, mine},
				{"work in a copy of our part", "raftkv/" + part + "-mine/", mine},
				{"work among our examples", "raftkv/examples/mine/" + dir, mine},
				{"work beside the clone", "raft/", mine},
				{"a skeleton in place of our part", "raftkv/" + dir, tk.given},
				{"a skeleton in a new folder", "raftkv/mine/" + dir, tk.given},
			} {
				w, err := takeOnly(t, tk, clone.in("ada/raftkv/").and(c.files.in("ada/"+c.folder)))
				require.NoError(t, err, c.name)
				require.Contains(t, w.remarks[0], "the files in "+strings.TrimSuffix(c.folder, "/"), c.name)
				require.Equal(t, c.files, tree(w.files), c.name)
				if c.folder == "raftkv/"+dir && maps.EqualFunc(c.files, mine, bytes.Equal) { // it could be our solution with a comment
					require.Contains(t, w.remarks[1], "began as our solution", c.name)
					w.remarks = slices.Delete(w.remarks, 1, 2)
				}
				require.NotRegexp(t, "a guess|testdata", w.remarks, c.name)
			}
		})
	}
}

func TestMissingFilesDoNotComeFromAClone(t *testing.T) {
	tk := takerOf(t, "part6")
	mine, changed := signed(tk, "mine"), tree{}
	for _, name := range []string{"log.go", "storage.go", "snapshot.go"} {
		changed[name] = mine[name]
	}
	w, err := takeOnly(t, tk, repositoryFiles(t, tk.root).in("ada/raftkv/").and(changed.in("ada/mine/")))
	require.NoError(t, err)
	require.Equal(t, tree(tk.given).and(changed), tree(w.files))
}

func TestWorkInThePreviousPartOfAClone(t *testing.T) {
	tk := takerOf(t, "part3")
	mine := signed(tk, "mine")
	w, err := takeOnly(t, tk, repositoryFiles(t, tk.root).and(mine.in("part2-commands/")).in("ada/"))
	require.NoError(t, err)
	require.Subset(t, tree(w.files), mine)
}

func TestCloneWithoutItsCommands(t *testing.T) {
	tk := takerOf(t, "part5")
	clone := repositoryFiles(t, tk.root)
	maps.DeleteFunc(clone, func(name string, _ []byte) bool { return strings.HasPrefix(name, "cmd/") })
	_, err := takeOnly(t, tk, clone.in("ada/"))
	require.ErrorContains(t, err, "a clone of raftkv, but no work on this lab")
}

func TestWorkInACloneBeatsASkeleton(t *testing.T) {
	tk := takerOf(t, "part4")
	mine := signed(tk, "mine")
	clone := repositoryFiles(t, tk.root).and(mine.in("part4-mine/")).and(tree(tk.given).in("lab4/part4-kvservice/"))
	w, err := takeOnly(t, tk, clone.in("ada/"))
	require.NoError(t, err)
	require.Equal(t, mine, tree(w.files))
}

// The chapters invite readers to edit the parts, so a clone's part can differ from ours without being the work.
func TestLabFolderBesideAnEditedPart(t *testing.T) {
	repository := repositoryFiles(t, takerOf(t, "part1").root)
	for _, part := range labs.Parts() {
		t.Run(part, func(t *testing.T) {
			tk := takerOf(t, part)
			mine, dir := signed(tk, "mine"), tk.lab.Dir+"/"
			clone := repository.and(signed(tk, "an experiment").in(dir))

			w, err := takeOnly(t, tk, clone.and(mine.in("mine/"+dir)).in("ada/"))
			require.NoError(t, err)
			require.Equal(t, mine, tree(w.files))
			require.NotRegexp(t, "a guess", w.remarks)

			w, err = takeOnly(t, tk, clone.and(tree(tk.given).in("mine/"+dir)).in("ada/"))
			require.NoError(t, err)
			var result strings.Builder
			require.NoError(t, Mark{Remarks: w.remarks}.WriteGradescope(&result))
			require.Regexp(t, `"output": .*a guess: \S+ began as our solution; hand in your `+part, result.String())
		})
	}
}

// The student may have begun in the lab folder, and finished in the clone.
func TestUnfinishedLabBesideAnEditedPartIsAGuess(t *testing.T) {
	tk := takerOf(t, "part1")
	dir := tk.lab.Dir + "/"
	clone := repositoryFiles(t, tk.root).and(signed(tk, "finished here").in(dir))
	begun := tree(tk.given).and(tree{"election.go": signed(tk, "begun here")["election.go"]})
	w, err := takeOnly(t, tk, clone.and(begun.in("mine/"+dir)).in("ada/"))
	require.NoError(t, err)
	require.Equal(t, begun["election.go"], w.files["election.go"])
	require.Regexp(t, "a guess: part1-election is edited and more complete", w.remarks)
}

func TestOwnLabsFolderIsNotAClone(t *testing.T) {
	tk := takerOf(t, "part1")
	mine := signed(tk, "mine")
	w, err := takeOnly(t, tk, mine.in("ada/internal/labs/lab1/"))
	require.NoError(t, err)
	require.Equal(t, mine, tree(w.files))
}

// repositoryFiles returns the repository's archives and its Go files, apart from tests.
func repositoryFiles(t *testing.T, root string) tree {
	t.Helper()
	files := tree{}
	require.NoError(t, fs.WalkDir(os.DirFS(root), ".", func(name string, _ fs.DirEntry, err error) error {
		isSource := goEnding.MatchString(name) && !strings.HasSuffix(name, "_test.go")
		if err == nil && (isSource || archiveEnding.MatchString(name)) {
			files[name], err = os.ReadFile(filepath.Join(root, name))
		}
		return err
	}))
	return files
}

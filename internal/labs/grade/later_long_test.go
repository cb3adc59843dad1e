//go:build long

package grade

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

const cameWithLaterLab = "contains the Raft that came with a later lab; hand in your part3 folder"

// Each skeleton contains our solutions to the earlier labs. None of them may pass for work on any lab, or
// displace such work.
func TestEverySkeletonAgainstEveryLab(t *testing.T) {
	dir := t.TempDir()
	for _, part := range labs.Parts() {
		require.NoError(t, takerOf(t, part).lab.Skeleton(filepath.Join(dir, part), nil))
	}
	for _, part := range labs.Parts() {
		tk := takerOf(t, part)
		begun := begunWork(tk)
		work := findIn(t, begun.in("work/"+tk.lab.Dir+"/"))[0].Path
		for _, other := range labs.Parts() {
			t.Run(part+" with the skeleton of "+other, func(t *testing.T) {
				take := func(beside ...string) (tree, error) {
					w, err := tk.take(Submission{Path: filepath.Join(dir, other), More: beside})
					return w.files, err
				}
				alone, err := take()
				if other > part || err != nil { // an earlier lab's code can be chosen, with a warning
					require.ErrorAs(t, err, new(labs.ProblemError), "alone")
				}
				assert.Empty(t, solvedHoles(t, tk, alone), "alone")

				untouched, err := take(filepath.Join(dir, part))
				require.NoError(t, err, "beside the lab's own skeleton")
				assert.Empty(t, solvedHoles(t, tk, untouched), "beside the lab's own skeleton")

				for _, beside := range [][]string{{work}, {work, filepath.Join(dir, part)}} {
					files, err := take(beside...)
					require.NoError(t, err, "beside the work")
					assert.True(t, maps.EqualFunc(begun, files, bytes.Equal), "beside the work")
				}
			})
		}
	}
}

func TestOneSkeletonUnpackedOverAnother(t *testing.T) {
	skeletons := map[string]tree{}
	for _, part := range labs.Parts() {
		skeletons[part] = skeletonOf(t, part)
	}
	for _, part := range labs.Parts() {
		tk := takerOf(t, part)
		for other, files := range skeletons {
			for _, both := range []tree{skeletons[part].and(files), files.and(skeletons[part])} {
				w, err := takeOnly(t, tk, both.in("ada/"))
				if err != nil {
					require.ErrorAs(t, err, new(labs.ProblemError))
				}
				assert.Empty(t, solvedHoles(t, tk, w.files), "%s and %s", part, other)
			}
		}
	}
}

// solvedHoles returns the holes that the files fill with our solution of the lab. It omits a function that is
// the same in an earlier lab, because students are meant to have that code.
func solvedHoles(t *testing.T, tk *taker, files tree) (names []string) {
	t.Helper()
	ours := tk.lab.Written(tk.solution)
	for _, l := range tk.earlier {
		solution, err := l.Solution()
		require.NoError(t, err)
		known := tk.lab.Written(solution)
		maps.DeleteFunc(ours, func(name, body string) bool { return known[name] == body })
	}
	require.NotEmpty(t, ours)
	for name, body := range tk.lab.Written(files) {
		if body == ours[name] {
			names = append(names, name)
		}
	}
	return names
}

// skeletonOf returns the Go files of a lab's skeleton.
func skeletonOf(t *testing.T, part string) tree {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, takerOf(t, part).lab.Skeleton(dir, nil))
	return goFilesIn(t, dir)
}

func goFilesIn(t *testing.T, dir string) tree {
	t.Helper()
	files := tree{}
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(name, ".go") {
			files[name], err = os.ReadFile(filepath.Join(dir, name))
		}
		return err
	}))
	return files
}

func TestOurRaftInALaterLabNeverCounts(t *testing.T) {
	tk := takerOf(t, "part3")
	replaced := func(pattern, with string) tree {
		files := tree{}
		for name, text := range tk.solution {
			files[name] = regexp.MustCompile(pattern).ReplaceAll(text, []byte(with))
		}
		return files
	}
	rafts := map[string]tree{
		"a comment added":      signed(tk, "a note"),
		"comments removed":     replaced(`(?m)^\s*//.*\n`, ""),
		"spaces for tabs":      replaced(`\t`, "    "),
		"Windows line endings": replaced(`\n`, "\r\n"),
		"lines broken":         replaced(`(?m)^(func .*\w)\) \{$`, "$1,\n) {"),
		"a file added":         {"notes.go": []byte("package raft\n")},
		"a test added":         {"my_test.go": []byte("package raft\n")},
	}
	releases, err := filepath.Glob("../testdata/solved-*.zip")
	require.NoError(t, err)
	for _, release := range releases {
		rafts[release] = solutionIn(t, release, tk.lab)
	}
	lab3 := skeletonOf(t, "part3").in("lab3/")
	for _, part := range []string{"part4", "part5"} {
		later := skeletonOf(t, part)
		forms := map[string]tree{
			"untouched":     later,
			"capitals":      later.renamed(strings.NewReplacer("part", "Part").Replace),
			"in an archive": {"later.tgz": later.tgz(t)},
		}
		for name, raft := range rafts {
			forms[name] = later.and(raft.in("part3-persistence/"))
		}
		for name, files := range forms {
			t.Run(part+", "+filepath.Base(name), func(t *testing.T) {
				_, err := takeOnly(t, tk, tree{"ada.zip": files.zip(t)})
				require.ErrorContains(t, err, cameWithLaterLab)
				w, err := takeOnly(t, tk, tree{"ada.zip": files.and(lab3).zip(t)})
				require.NoError(t, err)
				require.Equal(t, tk.given, w.files)
				require.Regexp(t, "came with a later lab, and was left out", w.remarks)
			})
		}
	}
}

// carried returns the labs 4 and 5 of a student who has carried this Raft there with --from.
func carried(t *testing.T, raft tree) (lab4, lab5 tree) {
	t.Helper()
	from := findIn(t, skeletonOf(t, "part3").and(raft.in("part3-persistence/")).in("lab3/"))[0].Path
	carry := func(part string) tree {
		to := t.TempDir()
		_, err := takerOf(t, part).lab.Carry(from, to)
		require.NoError(t, err)
		from = to
		return goFilesIn(t, to)
	}
	return carry("part4"), carry("part5")
}

func TestOwnRaftInALaterLabCounts(t *testing.T) {
	tk := takerOf(t, "part3")
	lab3, lab4, lab5 := skeletonOf(t, "part3"), skeletonOf(t, "part4"), skeletonOf(t, "part5")
	oneOperator := tree(tk.solution).and(tree{"election.go": bytes.Replace(tk.solution["election.go"], []byte("currentTerm++"), []byte("currentTerm += 1"), 1)})
	require.NotEqual(t, tree(tk.solution), oneOperator)
	for _, mine := range []tree{begunWork(tk), oneOperator} {
		carried4, carried5 := carried(t, mine)
		for name, files := range map[string]tree{
			"carried into lab 4":  carried4,
			"carried into lab 5":  carried5,
			"copied into lab 4":   lab4.and(mine.in("part3-persistence/")),
			"beside lab 3":        carried4.in("b/").and(lab3.in("a/")),
			"beside labs 3 and 5": carried4.in("b/").and(lab3.in("a/")).and(lab5.and(signed(tk, "a note").in("part3-persistence/")).in("c/")),
		} {
			w, err := takeOnly(t, tk, tree{"ada.zip": files.zip(t)})
			require.NoError(t, err, name)
			assert.True(t, maps.EqualFunc(mine, w.files, bytes.Equal), "%s: %v", name, w.remarks)
		}
	}
}

// The solutions are public. If lab 3 is not in the same folder as a later lab, the column "same as" reports a copy,
// but the points stay.
func TestLab3ThatEqualsOurSolutionCounts(t *testing.T) {
	tk := takerOf(t, "part3")
	ours, dir := tree(tk.solution), tk.lab.Dir+"/"
	lab3, lab4 := skeletonOf(t, "part3"), skeletonOf(t, "part4")
	solved, later := lab3.and(ours.in(dir)), lab4.in("lab4/").and(skeletonOf(t, "part5").in("lab5/"))
	for name, files := range map[string]tree{
		"beside labs 4 and 5": later.and(solved.in("lab3/")),
		"around labs 4 and 5": later.and(solved),
		"loose files":         later.and(ours),
		"in an archive":       later.and(tree{"lab3.zip": ours.zip(t)}),
	} {
		w, err := takeOnly(t, tk, tree{"ada.zip": files.zip(t)})
		require.NoError(t, err, name)
		assert.True(t, maps.EqualFunc(ours, w.files, bytes.Equal), "%s: %v", name, w.remarks)
		assert.Regexp(t, "a guess: .* began as our solution", w.remarks, name)
	}
}

func TestCopyOfTheSolutionBesideASkeletonIsGraded(t *testing.T) {
	for _, part := range labs.Parts() {
		tk := takerOf(t, part)
		w, err := takeOnly(t, tk, skeletonOf(t, part).in("ada/lab/").and(tree(tk.solution).in("ada/copy/")))
		require.NoError(t, err, part)
		assert.Equal(t, tk.solution, w.files, part)
		assert.Regexp(t, `a guess: copy\S* began as our solution; hand in your `+part, w.remarks)
	}
}

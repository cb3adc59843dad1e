package grade

import (
	"bytes"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

// signed returns our solution of a lab with a comment at the end of each file, so that it differs from
// the published files.
func signed(tk *taker, comment string) tree {
	files := tree{}
	for name, text := range tk.solution {
		files[name] = slices.Concat(text, []byte("// "+comment+"\n"))
	}
	return files
}

// The next lab contains all functions of the marked lab. Its folder must not be marked, whatever its
// name is.
func TestNextLabIsNotThisLabsWork(t *testing.T) {
	for part, nextPart := range map[string]string{"part1": "part2", "part3": "part6", "part4": "part5", "part5": "part6", "part7": "part8"} {
		tk := takerOf(t, part)
		mine, next := signed(tk, "mine"), signed(takerOf(t, nextPart), "next")
		w, err := takeOnly(t, tk, mine.in("ada/old/a/").and(next.in("ada/")))
		require.NoError(t, err, part)
		require.Equal(t, map[string][]byte(mine), w.files, part)
		_, err = takeOnly(t, tk, next.in("ada/"))
		require.ErrorContains(t, err, "contains code from "+nextPart+"; hand in your "+part)
	}
}

// rewritten returns our solution of a lab with a declaration at the end of its first file, so that it differs
// from the published files in more than comments.
func rewritten(tk *taker, variable string) tree {
	first := tk.lab.Files[0]
	return tree(tk.solution).and(tree{first: slices.Concat(tk.solution[first], []byte("var "+variable+" int\n"))})
}

// Lab 4 has a copy of the student's Raft. It counts for lab 3 only if lab 3 itself is not there.
func TestRaftInLab4(t *testing.T) {
	tk := takerOf(t, "part3")
	mine, copied := signed(tk, "mine"), rewritten(tk, "copied")
	lab4 := copied.in("part3-persistence/").and(signed(takerOf(t, "part4"), "").in("part4-kvservice/")).in("ada/")
	w, err := takeOnly(t, tk, lab4.and(mine.in("ada/mine3/part3-persistence/")))
	require.NoError(t, err)
	require.Equal(t, map[string][]byte(mine), w.files)
	w, err = takeOnly(t, tk, lab4)
	require.NoError(t, err)
	require.Equal(t, map[string][]byte(copied), w.files)
}

func TestOurRaftInLab4IsNotWork(t *testing.T) {
	tk := takerOf(t, "part3")
	lab4 := signed(tk, "a note").in("part3-persistence/").and(tree{
		"part3-persistence/doc.go": []byte("package raft\n"), "part4-kvservice/doc.go": []byte("package part4\n"),
	})
	_, err := takeOnly(t, tk, lab4.in("ada/lab4/"))
	require.EqualError(t, err, "lab4/part3-persistence contains the Raft that came with a later lab; hand in your part3 folder")
}

func TestOurRaftBesideOtherLabs(t *testing.T) {
	tk := takerOf(t, "part3")
	doc := tree{"doc.go": []byte("package raft\n")}
	lab4 := tree(tk.solution).in("part3-persistence/").and(doc.in("part4-kvservice/"))
	overLab3 := lab4.and(tree{"part3-persistence/chaos_test.go": doc["doc.go"]})
	for name, files := range map[string]tree{"only the required files": lab4, "unpacked over lab 3": overLab3} {
		_, err := takeOnly(t, tk, files.in("ada/"))
		require.ErrorContains(t, err, "contains the Raft that came with a later lab", name)
	}

	w, err := takeOnly(t, tk, lab4.and(signed(takerOf(t, "part2"), "mine").in("part2-commands/")).in("ada/"))
	require.NoError(t, err)
	require.NotEqual(t, tk.solution, w.files)
	require.Contains(t, w.remarks, "part3-persistence contains the Raft that came with a later lab, and was left out")
}

// A student carries a solved lab 2 into lab 3 and hands it in unchanged. Step and other holes of lab 3
// then have the bodies that we gave them in lab 2, which must not count as copying.
func TestCarriedCodeIsNoCopy(t *testing.T) {
	two, three := takerOf(t, "part2").lab, takerOf(t, "part3").lab
	dir := t.TempDir()
	handInFiles(t, two, dir, filepath.Join("mine2", two.Dir), nil)
	class := filepath.Join(dir, "class")
	_, err := three.Carry(filepath.Join(dir, "mine2"), filepath.Join(class, "ada"))
	require.NoError(t, err)
	files, err := three.Read(filepath.Join(class, "ada"))
	require.NoError(t, err)
	given, err := givenForms(three)
	require.NoError(t, err)
	require.Contains(t, form(three, files), "Step")
	require.Empty(t, ownForms(three, files, given))
	solution, err := three.Solution()
	require.NoError(t, err)
	require.Equal(t, form(three, solution), ownForms(three, solution, given), "a copy of this lab is still found")
}

// begunWork returns a lab's skeleton with one function written.
func begunWork(tk *taker) tree {
	hole := []byte(`panic("write me`)
	name := tk.lab.Files[slices.IndexFunc(tk.lab.Files, func(name string) bool { return bytes.Contains(tk.given[name], hole) })]
	return tree(tk.given).and(tree{name: bytes.Replace(tk.given[name], hole, []byte(`panic("mine`), 1)})
}

// Work with a single function written is found beside the skeleton or a solution of any other lab. The
// folders have names that do not tell the labs apart.
func TestOtherLabBesideTheWork(t *testing.T) {
	parts := labs.Parts()
	if !all {
		parts = parts[:3]
	}
	takers := map[string]*taker{}
	for _, part := range parts {
		takers[part] = takerOf(t, part)
	}
	for part, tk := range takers {
		mine := begunWork(tk)
		for otherPart, other := range takers {
			if otherPart == part {
				continue
			}
			for kind, files := range map[string]tree{"skeleton": other.given, "solution": signed(other, "other")} {
				w, err := takeOnly(t, tk, mine.in("ada/week8/").and(files.in("ada/week9/")))
				assert.True(t, err == nil && maps.EqualFunc(mine, w.files, bytes.Equal), "%s beside the %s of %s: %v %v", part, kind, otherPart, err, w.remarks)
			}
		}
	}
}

func TestWrongLabIsNamed(t *testing.T) {
	six, seven := takerOf(t, "part6"), takerOf(t, "part7")
	for _, folder := range []string{"ada/part7-reads/", "ada/part6-snapshots/"} {
		_, err := takeOnly(t, six, signed(seven, "mine").in(folder))
		require.ErrorContains(t, err, "contains code from part7; hand in your part6 folder")
	}
	w, err := takeOnly(t, seven, signed(six, "mine").in("ada/"))
	require.NoError(t, err)
	require.Contains(t, w.remarks, "a guess: the top folder contains code from an earlier lab; hand in your part7 folder")
}

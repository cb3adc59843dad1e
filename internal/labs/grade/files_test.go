package grade

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCopyIsNoSubmission(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{
		"marks.csv.old", "marks.csv.old2", "last week.CSV.old", "cs_101_2027_lab2.txt.old", // copies
		"bob.old", "cy_1003_5003_notes.csv.old", "dan.csv",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	require.NoError(t, os.Mkdir(filepath.Join(dir, "ada.csv.old"), 0o700))
	found, err := Find(dir, filepath.Join(dir, "cs_101_2027_lab2.txt"), "")
	require.NoError(t, err)
	var logins []string
	for _, s := range found {
		logins = append(logins, s.Login)
	}
	require.Equal(t, []string{"ada.csv.old", "bob.old", "cy_1003", "dan.csv"}, logins)
}

func TestTableThatCannotBeReadAgainIsAnError(t *testing.T) {
	o := inTempDir(t, false)
	b, err := OpenBook(o)
	require.NoError(t, err)
	defer b.Close()
	require.NoError(t, os.Mkdir(o.CSV, 0o700))
	require.ErrorContains(t, b.Write(Class{Part: o.Part}, io.Discard), o.CSV)
}

func TestMarksThatCannotBeSavedAreAnError(t *testing.T) {
	t.Chdir(t.TempDir())
	_, err := OpenBook(Outputs{Part: "part1", JSON: filepath.Join("missing", "m.json")})
	require.ErrorIs(t, err, os.ErrNotExist, "before the class is graded")

	record(t, Outputs{Part: "part1", HTML: "pages"}, 11, "ada")
	b, err := OpenBook(Outputs{Part: "part2", HTML: "pages"})
	require.NoError(t, err)
	b.Close()
	require.NoError(t, os.RemoveAll("pages"))
	var log strings.Builder
	require.ErrorContains(t, b.Write(Class{Part: "part2"}, &log), "cannot be copied")
	require.Empty(t, log.String())
}

func TestPageStaysWithItsStudent(t *testing.T) {
	o := Outputs{Part: "part1", HTML: t.TempDir()}
	record(t, o, 11, "Eve L_7", "index", "zoe")
	record(t, o, 11, "Al B_9")
	for page, login := range map[string]string{
		"student c0b4ede768d9.html": "Eve L_7", "student 1bc04b5291c2.html": "index", "zoe.html": "zoe",
	} {
		require.Contains(t, contents(t, o.HTML, page), "<title>part1: "+login+"</title>")
	}
}

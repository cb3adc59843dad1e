package grade

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func record(t *testing.T, o Outputs, points int, logins ...string) {
	t.Helper()
	b, err := OpenBook(o)
	require.NoError(t, err)
	defer b.Close()
	class := Class{Part: o.Part, Max: 50}
	for _, login := range logins {
		class.Marks = append(class.Marks, Mark{Login: login, Status: Graded, Points: points, Max: 50})
	}
	require.NoError(t, b.Write(class, io.Discard))
}

func contents(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}

// Each output keeps the other students, also if it is the only output.
func TestMarkingOneKeepsTheOthers(t *testing.T) {
	t.Chdir(t.TempDir())
	for file, c := range map[string]struct {
		o    Outputs
		want string
	}{
		"m.csv":            {Outputs{CSV: "m.csv"}, `(?s)ada,part1,11,.*bob,part1,22,.*cy,part1,11,`},
		"m.json":           {Outputs{JSON: "m.json"}, `(?s)ada.*: 11.*bob.*: 22.*cy.*: 11`},
		"pages/index.html": {Outputs{HTML: "pages"}, `(?s)ada.*>11.*bob.*>22.*cy.*>11`},
		"scope/" + memory:  {Outputs{JSON: "scope", Gradescope: true}, `(?s)ada.*: 11.*bob.*: 22.*cy.*: 11`},
	} {
		c.o.Part = "part1"
		record(t, c.o, 11, "ada", "bob", "cy")
		c.o.Some = true
		record(t, c.o, 22, "bob")
		require.Regexp(t, c.want, contents(t, file))
	}
	require.Contains(t, contents(t, "scope", "ada.json"), `"score": 11`)
	require.Contains(t, contents(t, "scope", "bob.json"), `"score": 22`)
}

func TestTableThatASpreadsheetHasSaved(t *testing.T) {
	o := Outputs{Part: "part1", CSV: filepath.Join(t.TempDir(), "m.csv")}
	require.NoError(t, os.WriteFile(o.CSV, []byte("\ufeffLogin;part;points;oral\r\nada;part1;47,5;good\r\nbob;part1;3;late\r\n;;;\r\n"), 0o644))
	record(t, o, 22, "bob")
	require.Regexp(t, `^Login;part;points;oral;max.*\nada;part1;47,5;good;+\nbob;part1;22;late;50;graded;+\n$`, contents(t, o.CSV))

	before := contents(t, o.CSV)
	o.Part = "part2"
	record(t, o, 5, "bob")
	require.Equal(t, before, contents(t, o.CSV+".old"))
	require.NotContains(t, contents(t, o.CSV), "ada")
}

func TestPagesWithoutTheirMarksAreNotReplaced(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "index.html"), []byte("the class"), 0o644))
	_, err := OpenBook(Outputs{Part: "part1", HTML: dir, Some: true})
	require.ErrorContains(t, err, "run once without --only")
}

func TestInterruptedRunIsKnown(t *testing.T) {
	o := Outputs{Part: "part1", JSON: t.TempDir(), Gradescope: true}
	for _, want := range [][]Mark{nil, {{Login: "ada", Key: "k"}}} {
		b, err := OpenBook(o)
		require.NoError(t, err)
		require.Equal(t, want, b.Known())
		require.NoError(t, b.Add(Mark{Login: "ada", Key: "k"}))
		b.Close()
	}
}

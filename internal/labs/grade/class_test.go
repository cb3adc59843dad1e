package grade

import (
	"archive/zip"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/labs"
)

var update = flag.Bool("update", false, "write the marks that TestWrongSubmissions finds into the files of the wrong submissions")

// handIn writes the files of a part, with an edit, as a submission into a folder.
func handIn(t *testing.T, lab labs.Lab, dir, login string, e edit) Submission {
	changed, err := e.change.Apply(repository(t))
	require.NoError(t, err)
	return handInFiles(t, lab, dir, login, changed)
}

// handInFiles writes the files of a part as a submission into a folder. changed has those that
// differ from the published ones, and can have others, which are not handed in.
func handInFiles(t *testing.T, lab labs.Lab, dir, login string, changed bugs.Files) Submission {
	for _, name := range lab.Files {
		text, found := changed[lab.Dir+"/"+name]
		if !found {
			published, err := os.ReadFile(filepath.Join(repository(t), lab.Dir, name))
			require.NoError(t, err)
			text = string(published)
		}
		to := filepath.Join(dir, login, filepath.FromSlash(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(to), 0o755))
		require.NoError(t, os.WriteFile(to, []byte(text), 0o644))
	}
	return Submission{Login: login, Path: filepath.Join(dir, login)}
}

// load returns the labs that the tests try out: the first one, or all.
func load(t *testing.T) (chosen []labs.Lab) {
	parts := labs.Parts()
	if !all {
		parts = parts[:1]
	}
	for _, part := range parts {
		lab, err := labs.Load(part)
		require.NoError(t, err)
		chosen = append(chosen, lab)
	}
	return chosen
}

func mark(t *testing.T, part string, submissions []Submission) Class {
	class, err := Run(t.Context(), Options{Part: part, Jobs: 2}, submissions)
	require.NoError(t, err)
	return class
}

// Each wrong submission must lose the points that its file names, for the reason there.
// The quick run marks those of part 1 that do not become a program.
func TestWrongSubmissions(t *testing.T) {
	for _, lab := range load(t) {
		t.Run(lab.Part, func(t *testing.T) {
			wrong := edits(t, lab.Part, "wrong")
			if !all {
				wrong = slices.DeleteFunc(wrong, func(e edit) bool { return e.fields["no program"] == nil || e.name == "holds-up-the-compiler" })
				require.NotEmpty(t, wrong)
			}
			var submissions []Submission
			dir := t.TempDir()
			for _, e := range wrong {
				submissions = append(submissions, handIn(t, lab, dir, e.name, e))
			}
			for i, m := range mark(t, lab.Part, submissions).Marks {
				assertExplained(t, m)
				if *update {
					note(t, wrong[i], m)
					continue
				}
				t.Logf("%s %s", lab.Part, m.Summary())
				assert.Equal(t, expectation(wrong[i].fields), expectation(found(m)), m.Login)
				assert.Less(t, m.Points, m.Max, m.Login)
			}
		})
	}
}

// serverFailure matches the failure of a server that could not finish its step, such as a panic.
var serverFailure = regexp.MustCompile(`^server \d|^To be written`)

// assertExplained checks that every other failure says what the check got and what it wanted.
func assertExplained(t *testing.T, m Mark) {
	for _, r := range m.Checks {
		if r.Status == labs.Fail {
			t.Logf("%s %s: %s | %s", m.Login, r.ID, r.Property, r.Event)
			assert.True(t, r.Got != "" && r.Want != "" && r.Got != r.Want || serverFailure.MatchString(r.Property), "%s: %+v", m.Login, r)
			assert.NotRegexp(t, `%!|map\[|[^=]\b(true|false)\b`, r.Event, m.Login)
		}
	}
}

// found returns a mark in the form in which a wrong submission's file expects it.
func found(m Mark) map[string][]string {
	if m.Status == NoProgram {
		return map[string][]string{"points": {"0"}, "no program": m.Notes[:1]}
	}
	f, _ := m.FirstFailure()
	fields := map[string][]string{"points": {strconv.Itoa(m.Points)}, "first": {f.ID + " " + f.Property}}
	if m.Unsafe() != "" {
		fields["safety"] = []string{"broken"}
	}
	return fields
}

// lineNumber is where a message names a line of a student's file.
var lineNumber = regexp.MustCompile(`\.go:\d+(:\d+)?`)

// expectation returns the fields as one text. It leaves out line numbers, which change with
// every edit of a part.
func expectation(fields map[string][]string) string {
	var lines []string
	for _, key := range []string{"points", "first", "safety", "no program"} {
		for _, value := range fields[key] {
			lines = append(lines, key+": "+lineNumber.ReplaceAllString(value, ".go"))
		}
	}
	return strings.Join(lines, "\n")
}

// note writes a mark into the file of a wrong submission.
func note(t *testing.T, e edit, m Mark) {
	path := filepath.Join("..", e.part, "wrong", e.name+".txt")
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	_, change, _ := strings.Cut(string(text), "\n\n")
	head := "title: " + e.title + "\n" + expectation(found(m)) + "\n\n"
	require.NoError(t, os.WriteFile(path, []byte(head+change), 0o644))
}

// pack makes a zip of a folder, as students do: with a folder in it.
func pack(t *testing.T, dir string) {
	parent := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(parent, "my lab"), os.DirFS(dir)))
	file, err := os.Create(dir + ".zip")
	require.NoError(t, err)
	z := zip.NewWriter(file)
	require.NoError(t, z.AddFS(os.DirFS(parent)))
	require.NoError(t, z.Close())
	require.NoError(t, file.Close())
	require.NoError(t, os.RemoveAll(dir))
}

package internal

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/pages"
)

// The chapters promise to show every function of the parts' algorithm and service. Each part builds
// on an earlier part, so the book shows a function in full once, and later only the lines that
// change. partBefore names that earlier part.
var partBefore = map[string]string{
	"part1-election":    "",
	"part2-commands":    "part1-election",
	"part3-persistence": "part2-commands",
	"part4-kvservice":   "",
	"part5-dedup":       "part4-kvservice",
	"part6-snapshots":   "part3-persistence",
	"part7-reads":       "part6-snapshots",
	"part8-membership":  "part7-reads",
}

// inBook reports whether a function belongs to the algorithm or the service. The others move
// bytes over TCP, serve tests, start a program, make text for people, or only satisfy an interface.
func inBook(file, function string) bool {
	switch path.Base(file) {
	case "status.go", "virtual.go", "main.go":
		return false
	case "server.go":
		return slices.Contains([]string{"run", "step", "send", "setTimer", "electionTimeout", "Submit", "Compact", "ReadIndex", "ChangeConfiguration"}, function)
	}
	return !slices.Contains([]string{"String", "Error", "kvlog", "isEvent", "SenderTerm"}, function)
}

func TestPagesShowEveryFunction(t *testing.T) {
	chapters, err := filepath.Glob("../docs/chapters/[0-9][0-9]*.md")
	require.NoError(t, err)
	quoted := map[string][]string{} // by file
	for _, chapter := range chapters {
		for _, m := range quote.FindAllStringSubmatch(read(t, chapter), -1) {
			quoted[m[1]] = append(quoted[m[1]], strings.Join(codeLines(m[2]), "\n"))
		}
	}
	project := pages.Project(t, "..")
	for part, before := range partBefore {
		functions, known := functionsOf(t, project, part), map[function][]string{}
		require.NotEmpty(t, functions, part)
		if before != "" {
			known = functionsOf(t, project, before)
		}
		if part == "part6-snapshots" { // it joins the Raft of part 3 and the service of part 5
			maps.Copy(known, functionsOf(t, project, "part5-dedup"))
		}
		for f, lines := range functions {
			file := path.Join(part, f.file)
			if known[f] == nil {
				whole := strings.Join(lines, "\n")
				if !slices.ContainsFunc(quoted[file], func(q string) bool { return strings.Contains(q, whole) }) {
					t.Errorf("no chapter shows all of %s#%s as it is in the file", file, f.name)
				}
				continue
			}
			shown := strings.Split(strings.Join(quoted[file], "\n"), "\n")
			for _, line := range lines {
				if !slices.Contains(known[f], line) && !slices.Contains(shown, line) {
					t.Errorf("no chapter shows the new line %q of %s#%s", line, file, f.name)
				}
			}
		}
	}
}

// function identifies a function of a part. Among the functions that belong in the book, no file has
// two with the same name.
type function struct{ file, name string }

// functionsOf returns the lines of each function of a part that belongs in the book.
func functionsOf(t *testing.T, project fs.FS, part string) map[function][]string {
	t.Helper()
	functions := map[function][]string{}
	folder, err := fs.Sub(project, part)
	require.NoError(t, err)
	err = fs.WalkDir(folder, ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
			return err
		}
		source, positions := read(t, filepath.Join("..", part, file)), token.NewFileSet()
		parsed, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, declaration := range parsed.Decls {
			if d, ok := declaration.(*ast.FuncDecl); ok && inBook(file, d.Name.Name) {
				f := function{file, d.Name.Name}
				require.NotContains(t, functions, f, part)
				functions[f] = codeLines(source[positions.Position(d.Pos()).Offset:positions.Position(d.End()).Offset])
			}
		}
		return nil
	})
	require.NoError(t, err)
	return functions
}

// codeLines returns the lines of Go code without comments, empty lines, alignment, and the
// "_ =" before a result that is not used.
func codeLines(code string) (lines []string) {
	for line := range strings.Lines(code) {
		line, _, _ = strings.Cut(" "+strings.Join(strings.Fields(line), " "), " //")
		line = strings.Replace(line, " _ = ", " ", 1)
		if line != "" && line != " " {
			lines = append(lines, line[1:])
		}
	}
	return lines
}

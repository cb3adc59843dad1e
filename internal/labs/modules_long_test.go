//go:build long

package labs

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Otherwise check, grade and skeleton --from would report edits that the student has not made.
func TestGoFixAndGoModTidyChangeNoLab(t *testing.T) {
	for _, part := range Parts() {
		t.Run(part, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, load(t, part).Skeleton(dir, nil))
			for _, args := range [][]string{{"mod", "tidy", "-diff"}, {"fix", "-diff", "./..."}} {
				require.Empty(t, goIn(t, dir, args...))
			}
		})
	}
}

// goIn runs the go command in a lab's folder, and returns what it has printed.
func goIn(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOWORK=off", "GOPROXY=off", "GOFLAGS=-trimpath") // the labs then share the build cache
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func TestCarryKnowsPackagesThatAreNotNamedLikeTheirPaths(t *testing.T) {
	from, helper := solved(t, "part1"), t.TempDir()
	require.NoError(t, module{"go.mod": []byte("module example.invalid/go-helper\n"), "a.go": []byte("package helper\n\nconst A = 1\n")}.write(helper))
	goIn(t, from, "mod", "edit", "-require=example.invalid/go-helper@v0.0.0", "-replace=example.invalid/go-helper="+helper)
	const imports = "import (\n\t\"example.invalid/go-helper\"\n\t\"raftkv/my-tools\"\n"
	const provided = "part1-election/posts_test.go"
	require.NoError(t, module{
		"my-tools/b.go":               []byte("package tools\n\nconst B = 1\n"),
		"part1-election/mine_test.go": []byte("package raft\n\n" + imports + ")\n\nconst mine = helper.A + tools.B\n"),
		provided:                      []byte(strings.Replace(readFile(t, from, provided), "import (", imports, 1) + "\nconst added = helper.A + tools.B\n"),
	}.write(from))

	dir, notes := carry(t, "part2", from)
	require.NotContains(t, strings.Join(notes, "\n"), "does not compile")
	require.Contains(t, readFile(t, dir, "part2-commands/my_posts_test.go"), "const added")
	goIn(t, dir, "vet", "./part2-commands")
}

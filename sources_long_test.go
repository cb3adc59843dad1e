//go:build long && unix

package raftkv

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A reader's own files must break neither the build nor the tests that read the whole clone.
func TestACloneIsAPlaceToWorkIn(t *testing.T) {
	clone := t.TempDir()
	require.NoError(t, os.CopyFS(clone, Sources))
	for _, rest := range []string{".gitignore", "engines", "internal/bench", "internal/others"} {
		require.NoError(t, exec.Command("cp", "-R", rest, filepath.Join(clone, rest)).Run())
	}
	require.NoError(t, os.Chmod(filepath.Join(clone, ".ci", "run"), 0o700))
	const notes = "See [this](nowhere.md) and 88035eb.\n\n    raftkv frobnicate --out results\n    raftlab frobnicate\n    go run ./nowhere\n"
	const code = "package mine\n\nfunc Mine() {}\n"
	require.NoError(t, fs.WalkDir(Sources, ".", func(folder string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		return os.WriteFile(filepath.Join(clone, folder, "ann's notes.md"), []byte(notes), 0o600)
	}))
	for name, text := range map[string]string{
		"notes/week1.md": notes, "engines/notes.md": notes, "docs/notes – week 1.md": notes, "docs/chapters/my-notes.md": notes,
		"docs/Screenshot at 10.15\u202fAM.png": "", "part1-election/README.md:Zone.Identifier": "", "raft/why?.txt": "",
		"myapp/mine.go": code, "internal/mine/mine.go": code, "part1-election/try/mine.go": code,
		"part1-mine/go.mod": "module mine\n", "part1-mine/mine.go": code,
	} {
		file := filepath.Join(clone, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	// Emacs keeps such a dangling link beside a file with unsaved changes.
	require.NoError(t, os.Symlink("ann@laptop.4711", filepath.Join(clone, "part1-election", ".#raft.go")))
	for _, args := range [][]string{
		{"./internal", "./internal/book", "./internal/bugs", "./internal/labs", "./internal/viewer", "./internal/promised"},
		{"-run", "Pages", "./cmd/raftkv", "./cmd/raftlab"},
	} {
		test := exec.CommandContext(t.Context(), "go", append([]string{"test", "-vet=off"}, args...)...)
		test.Dir = clone
		out, err := test.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
}

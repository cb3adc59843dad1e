package published

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

const source = "part1-election/raft.go"

// cloneWith returns a clone in which one file has the given text.
func cloneWith(name, text string) fstest.MapFS {
	clone := fstest.MapFS{list: {Data: []byte("ce013625030b " + source + "\r\n")}, source: {Data: []byte("hello\n")}} // git's hash
	clone[name] = &fstest.MapFile{Data: []byte(text)}
	return clone
}

func TestEdits(t *testing.T) {
	require.Empty(t, Edits(cloneWith(source, "hello\r\n")))
	for _, name := range []string{"part1-election/my_test.go", "part1-election/._raft.go", "part1-election/notes.md", "part1-mine/raft.go"} {
		require.Empty(t, Edits(cloneWith(name, "mine")), name)
	}
	for _, name := range []string{source, "part1-election/mine.go"} {
		require.Contains(t, Edits(cloneWith(name, "mine")), "("+name+")")
	}
	clone := cloneWith(source, "")
	delete(clone, source)
	require.Contains(t, Edits(clone), source)
	delete(clone, list)
	require.Empty(t, Edits(clone))
}

type failingTests struct{}

func (failingTests) Run() int {
	_, _ = os.Stdout.WriteString("--- FAIL\n")
	return 1
}

func TestTheNoteComesBeforeTheFailure(t *testing.T) {
	dir, clone := t.TempDir(), cloneWith(source, "mine")
	clone["go.mod"] = &fstest.MapFile{}
	require.NoError(t, os.CopyFS(dir, clone))
	t.Chdir(filepath.Join(dir, "internal"))
	out, err := os.Create("out")
	require.NoError(t, err)
	stdout := os.Stdout
	os.Stdout = out
	Main(failingTests{})
	os.Stdout = stdout
	require.NoError(t, out.Close())
	printed, err := os.ReadFile("out")
	require.NoError(t, err)
	require.Regexp(t, `^Note: .*edited \(`+source+`\).*\n--- FAIL`, string(printed))
}

package userfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFolderIsNoPatternAndDotFilesAreLeftOut(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "[CS 101] Raft")
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "stories"), 0o755))
	for _, name := range []string{"b.txt", "a.txt", "._a.txt", ".#b.txt", "c.md"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "stories", name), nil, 0o644))
	}
	found, err := Glob(dir, "stories/*.txt")
	require.NoError(t, err)
	require.Equal(t, []string{filepath.Join(dir, "stories", "a.txt"), filepath.Join(dir, "stories", "b.txt")}, found)
}

func TestTextAsEditorsSaveIt(t *testing.T) {
	for name, saved := range map[string]string{
		"UTF-8":           "é\nb\n",
		"byte order mark": "\ufeffé\r\nb\r\n",
		"CR alone":        "é\rb\r",
		"UTF-16 LE":       "\xff\xfe\xe9\x00\r\x00\n\x00b\x00\n\x00",
		"UTF-16 BE":       "\xfe\xff\x00\xe9\x00\n\x00b\x00\n",
	} {
		require.Equal(t, "é\nb\n", string(Text([]byte(saved))), name)
	}
}

// The Go compiler refuses a file with an invalid byte, even in a comment.
func TestTextReplacesInvalidBytesWithoutAGuess(t *testing.T) {
	for _, saved := range []string{"// é caf\xe9\r\n", "\ufeff// é caf\xe9\r\n"} {
		require.Equal(t, "// é caf\uFFFD\n", string(Text([]byte(saved))), "%q", saved)
	}
}

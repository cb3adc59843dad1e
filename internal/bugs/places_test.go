package bugs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// After a reader has replaced all comments, each bug must still make the same change to the code. If a bug
// fails here, only a comment says where its patch belongs, so give the patch another line of code.
func TestBugsDoNotDependOnComments(t *testing.T) {
	root, bugs := readBugs(t)
	annotated, written := t.TempDir(), map[string]bool{}
	for _, b := range bugs {
		want, err := b.Apply(root)
		require.NoError(t, err)
		for file := range want {
			if !written[file] {
				written[file] = true
				annotate(t, filepath.Join(root, file), filepath.Join(annotated, file))
			}
		}
		got, err := b.Apply(annotated)
		assert.NoError(t, err)
		for file := range got {
			same := search(codeLines(got[file]), codeLines(want[file]))
			assert.Len(t, same, 1, "%s makes another change to %s", b.Name, file)
		}
	}
}

// annotate copies a Go file without its lines of comments, and with a note behind and below each line of code.
func annotate(t *testing.T, from, to string) {
	source, err := os.ReadFile(from)
	require.NoError(t, err)
	var text strings.Builder
	inRawString := false
	for line := range strings.Lines(string(source)) {
		if !inRawString && strings.HasPrefix(strings.TrimSpace(line), "//") {
			continue
		}
		if inRawString = inRawString != (strings.Count(line, "`")%2 == 1); !inRawString {
			line = strings.TrimSuffix(line, "\n") + " // my note\n// another note\n"
		}
		text.WriteString(line)
	}
	require.NoError(t, os.MkdirAll(filepath.Dir(to), 0o700))
	require.NoError(t, os.WriteFile(to, []byte(text.String()), 0o600))
}

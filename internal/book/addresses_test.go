package book

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// realChapters renders only the chapters, because the whole site takes seconds.
func realChapters(t *testing.T) *Book {
	t.Helper()
	chapters, err := filepath.Glob("../../docs/chapters/[0-9][0-9]*.md")
	require.NoError(t, err)
	repository := fstest.MapFS{"README.md": {}, "docs/README.md": {}}
	for _, chapter := range chapters {
		text, err := fs.ReadFile(os.DirFS(filepath.Dir(chapter)), filepath.Base(chapter))
		require.NoError(t, err)
		repository["docs/chapters/"+filepath.Base(chapter)] = &fstest.MapFile{Data: text}
	}
	b, err := New(repository, Options{})
	require.NoError(t, err)
	return b
}

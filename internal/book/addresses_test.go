package book

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// Other sites link to the chapters of release 0.3, and to their sections.
func TestPublishedAddressesLeadToTheirSubject(t *testing.T) {
	b := realChapters(t)
	for address, want := range map[string]struct{ title, section string }{
		"08-snapshots":           {"snapshots", "installing"},
		"09-membership":          {"membership", "a-server-that-lost-its-disk"},
		"10-reads":               {"reads", "leases"},
		"11-leadership-transfer": {"leadership transfer", "a-planned-stop"},
	} {
		page := string(b.Files["docs/chapters/"+address+".html"])
		require.Regexp(t, `(?i)<title>[^<]*`+want.title, page, address)
		require.Contains(t, page, `id="`+want.section+`"`, address)
	}
}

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

package internal

import (
	"io/fs"
	"path"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/pages"
)

// README.md has one row for each folder here, and for each in kv.
func TestReadmeListsEveryFolder(t *testing.T) {
	var folders, listed []string
	for _, parent := range []string{".", "kv"} {
		entries, err := fs.ReadDir(pages.Project(t, ".."), path.Join("internal", parent))
		require.NoError(t, err)
		for _, entry := range entries {
			if entry.IsDir() && entry.Name() != "kv" && entry.Name() != "testdata" {
				folders = append(folders, path.Join(parent, entry.Name()))
			}
		}
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(read(t, "README.md"), -1) {
		listed = append(listed, row[1])
	}
	assert.ElementsMatch(t, folders, listed, "list A has the folders, list B the rows of internal/README.md")
}

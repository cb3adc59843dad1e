package internal

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"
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

// The map at the top of the repository's README says how many lines a reader faces, without tests.
func TestReadmeCountsLinesToWithinATenth(t *testing.T) {
	project, readme := pages.Project(t, ".."), read(t, "../README.md")
	for sentence, patterns := range map[string][]string{
		"kvclient.go\\): %s lines":            {"part5-dedup/kvservice/kvservice.go", "part5-dedup/kvclient/kvclient.go"},
		"`part3-persistence`, total %s lines": {"part[35]-*/*.go", "part[35]-*/*/*.go"},
		"whose Raft has %s lines":             {"raft/*.go"},
	} {
		stated := regexp.MustCompile(fmt.Sprintf(sentence, `([\d,]+)`)).FindStringSubmatch(readme)
		require.NotNil(t, stated, sentence)
		figure, err := strconv.Atoi(strings.ReplaceAll(stated[1], ",", ""))
		require.NoError(t, err)
		assert.InEpsilon(t, sourceLines(t, project, patterns), figure, 0.1, sentence)
	}
}

// sourceLines counts the lines of the files that match the patterns, except for tests.
func sourceLines(t *testing.T, project fs.FS, patterns []string) (lines int) {
	for _, pattern := range patterns {
		names, err := fs.Glob(project, pattern)
		require.NoError(t, err)
		for _, name := range names {
			if !strings.HasSuffix(name, "_test.go") {
				lines += strings.Count(read(t, "../"+name), "\n")
			}
		}
	}
	return lines
}

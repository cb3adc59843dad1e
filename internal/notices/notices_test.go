package notices

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func writeFiles(t *testing.T, texts map[string]string) (root string) {
	files := fstest.MapFS{}
	for name, text := range texts {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	root = t.TempDir()
	require.NoError(t, os.CopyFS(root, files))
	return root
}

func TestNoticeHasTheLicencesOfLinkedPackagesOnly(t *testing.T) {
	root := writeFiles(t, map[string]string{
		"COPYING": "of the module", "NOTICE.md": "its notice", "license.go": "unwanted code",
		"copied/LICENSE.txt": "of the copied package", "copied/inner/a.go": "", "unused/LICENSE": "unwanted licence",
	})
	c := component{title: "m v1", source: "there", root: root, packages: []string{filepath.Join(root, "copied", "inner")}}
	notice, err := c.notice()
	require.NoError(t, err)
	for _, want := range []string{"m v1\nSource code: there", "of the module", "its notice", "copied/LICENSE.txt\n\nof the copied package"} {
		assert.Contains(t, notice, want)
	}
	assert.NotContains(t, notice, "unwanted")
}

func TestModuleWithoutLicenceIsRefused(t *testing.T) {
	c := component{title: "m v1", root: writeFiles(t, map[string]string{"a.go": ""})}
	_, err := c.notice()
	require.ErrorContains(t, err, "m v1 has no licence file")
}

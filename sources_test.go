package raftkv

import (
	"io/fs"
	"os/exec"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A new folder at the top must be added to the patterns of Sources.
func TestSourcesHaveEveryPackage(t *testing.T) {
	out, err := exec.Command("go", "list", "-find", "-f", "{{.ImportPath}}", "./...").Output()
	require.NoError(t, err)
	for _, name := range strings.Fields(string(out)) {
		files, err := fs.Glob(Sources, path.Join("."+strings.TrimPrefix(name, "raftkv"), "*.go"))
		require.NoError(t, err)
		require.NotEmpty(t, files, "sources.go does not embed %s", name)
	}
}

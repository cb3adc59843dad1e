//go:build long

package labs

import (
	"maps"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersionCoversEveryPackageOfTheProgram(t *testing.T) {
	for _, part := range Parts() {
		l := load(t, part)
		files, err := l.gradedWith()
		require.NoError(t, err)
		list := exec.CommandContext(t.Context(), "go", "list", "-deps", "./internal/labs/"+part+"/program")
		list.Dir = l.root
		packages, err := list.Output()
		require.NoError(t, err)
		require.Contains(t, string(packages), "raftkv/"+l.Dir)
		for name := range strings.FieldsSeq(string(packages)) {
			if folder, ours := strings.CutPrefix(name, "raftkv/"); ours {
				covered := slices.ContainsFunc(slices.Collect(maps.Keys(files)), func(file string) bool { return path.Dir(file) == folder })
				require.True(t, covered, "the version of %s leaves out %s", part, folder)
			}
		}
	}
}

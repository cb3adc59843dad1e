//go:build long || browser

package viewer

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/labs"
)

// submit writes our solution of a part to dir, with one of the planted mistakes from the lab's
// folder "wrong". If mistake is "", the solution is correct.
func submit(t *testing.T, dir, part, mistake string) {
	lab, err := labs.Load(part)
	require.NoError(t, err)
	files, err := lab.Solution()
	require.NoError(t, err)
	if mistake != "" {
		text, err := os.ReadFile(filepath.Join("../labs", part, "wrong", mistake+".txt"))
		require.NoError(t, err)
		_, patch, _ := strings.Cut(string(text), "\n\n")
		change, err := bugs.ParseChange(patch)
		require.NoError(t, err)
		changed, err := change.Apply(repository.Root)
		require.NoError(t, err)
		for name, text := range changed {
			files[strings.TrimPrefix(name, lab.Dir+"/")] = []byte(text)
		}
	}
	for name, text := range files {
		name = filepath.Join(dir, lab.Dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		require.NoError(t, os.WriteFile(name, text, 0o600))
	}
}

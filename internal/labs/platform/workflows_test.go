package platform

import (
	"go/version"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/modfile"
)

// With go-version-file, setup-go would take the go line of go.mod as an exact version, and never install a patch release.
func TestWorkflowsGetTheNewestPatchReleaseOfGo(t *testing.T) {
	require.Contains(t, workflow, "go-version: stable")

	text, err := os.ReadFile("../../../go.mod")
	require.NoError(t, err)
	goMod, err := modfile.Parse("go.mod", text, nil)
	require.NoError(t, err)
	language := strings.TrimPrefix(version.Lang("go"+goMod.Go.Version), "go")
	newestPatch := regexp.MustCompile(`setup-go@\S+\s+with:\s+go-version: "` + language + `"\s+check-latest: true`)

	names, err := filepath.Glob("../../../.github/workflows/*.yml")
	require.NoError(t, err)
	require.NotEmpty(t, names)
	for _, name := range names {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Len(t, newestPatch.FindAll(text, -1), strings.Count(string(text), "setup-go@"), name)
	}
}

package userfile

import (
	"os"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMustBeEmpty(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, MustBeEmpty(""))
	require.NoError(t, os.MkdirAll("full/empty", 0o700))
	require.NoError(t, os.WriteFile("file", nil, 0o600))
	for _, dir := range []string{"full/empty", "missing", "missing/below", "full/../missing"} {
		require.NoError(t, MustBeEmpty(dir), dir)
	}
	require.EqualError(t, MustBeEmpty(""), "the current folder is not empty; choose a new folder")
	require.EqualError(t, MustBeEmpty("missing/../full"), "full is not empty; choose a new folder")
	if runtime.GOOS != "windows" { // which reports a file as a missing folder
		require.ErrorContains(t, MustBeEmpty("file"), "not a directory")
	}
}

package anyraft

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/modfile"
)

// A workspace refuses a module whose version is newer than its own, and go mod init writes the version of the user's Go.
func TestTheCopyIsNeverNewerThanTheToolchain(t *testing.T) {
	r, err := Find("testdata/posts")
	require.NoError(t, err)
	for theirs, copied := range map[string]string{"1.21": "1.21", "1.27.3": "1.27", "1.99": "1.27"} {
		r.goMod, err = modfile.Parse("go.mod", []byte("module ours\n\ngo "+theirs+"\n\ntoolchain go1.99.0\n"), nil)
		require.NoError(t, err)
		files, err := r.workspace("go1.27")
		require.NoError(t, err)
		require.Equal(t, "module "+r.module+"\ngo "+copied+"\n", files["copy/go.mod"])
		require.Contains(t, files["go.work"], "go 1.27\n")
	}
}

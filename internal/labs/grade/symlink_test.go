//go:build unix

package grade

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// On Windows, an ordinary user cannot create a symbolic link.
func TestTakeDoesNotFollowSymbolicLinks(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "raft.go")
	require.NoError(t, os.WriteFile(secret, []byte("package secret"), 0o644))
	dir := t.TempDir()
	require.NoError(t, os.Symlink(secret, filepath.Join(dir, "raft.go")))
	_, err := takeSmall(t, dir)
	require.ErrorContains(t, err, "raft.go cannot be read: it is not a regular file")

	dir = t.TempDir()
	require.NoError(t, os.Symlink(filepath.Dir(secret), filepath.Join(dir, "part1-election")))
	_, err = takeSmall(t, dir)
	require.ErrorContains(t, err, "raft.go is missing") // it is not looked for behind a link
}

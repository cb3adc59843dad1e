//go:build unix

package labs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTakeChangesOnlyTheFileBehindALink(t *testing.T) {
	l, dir := load(t, "part1"), t.TempDir()
	require.NoError(t, l.Skeleton(dir, nil))
	link, behind := filepath.Join(dir, l.Dir, "election.go"), filepath.Join(t.TempDir(), "mine.go")
	require.NoError(t, os.Rename(link, behind))
	require.NoError(t, os.Symlink(behind, link))
	require.NoError(t, os.WriteFile(link+".new", []byte("my second attempt"), 0o600))
	before := readFile(t, behind, "")

	_, err := l.Take(dir, "startElection")
	require.NoError(t, err)
	require.NotEqual(t, before, readFile(t, behind, ""))
	require.Equal(t, readFile(t, behind, ""), readFile(t, link, ""))
	require.Equal(t, "my second attempt", readFile(t, link+".new", ""))
}

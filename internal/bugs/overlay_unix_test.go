//go:build unix

package bugs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGoReadsTheFilesBehindASymbolicLink(t *testing.T) {
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(writeOurs(t), link))
	out, err := theirs.Go(t.Context(), link, "build", "./a")
	require.NoError(t, err, out)

	// A user can run the flags of "raftlab zoo overlay" with go -C, and then the go command resolves the link.
	out, err = theirs.GoWith(t.Context(), func(cmd *exec.Cmd) error {
		cmd.Env = append(cmd.Env, "PWD=/")
		return cmd.Run()
	}, link, "build", "./a")
	require.NoError(t, err, out)
}

func TestRootIsFoundBesideAFolderThatWasEnteredThroughALink(t *testing.T) {
	home, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Join(home, "clone", Folder), 0o700))
	require.NoError(t, os.Mkdir(filepath.Join(home, "lab"), 0o700))
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(filepath.Join(home, "lab"), link))
	t.Chdir(link)
	t.Setenv("RAFTKV", "../clone")
	root, err := Root(".")
	require.NoError(t, err)
	require.Equal(t, filepath.Join(home, "clone"), root)
}

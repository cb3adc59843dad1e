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

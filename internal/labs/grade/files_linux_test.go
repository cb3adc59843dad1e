package grade

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPipeIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, syscall.Mkfifo("pipe", 0o600))
	require.NoError(t, os.Symlink("pipe", "stdout"))
	for _, o := range []Outputs{{CSV: "stdout"}, {JSON: "stdout"}} {
		_, err := OpenBook(o)
		require.ErrorContains(t, err, "stdout is not a regular file")
	}
}

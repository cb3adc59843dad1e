package disk

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnOpenFileIsInUse(t *testing.T) {
	from, to := filepath.Join(t.TempDir(), "from"), filepath.Join(t.TempDir(), "to")
	require.NoError(t, os.WriteFile(from, nil, 0o600))
	require.NoError(t, os.WriteFile(to, nil, 0o600))
	target, err := os.Open(to)
	require.NoError(t, err)
	require.True(t, InUse(os.Rename(from, to)))
	require.True(t, InUse(Remove(to)))
	require.NoError(t, target.Close())

	source, err := os.Open(from)
	require.NoError(t, err)
	require.True(t, InUse(os.Rename(from, to)))
	time.AfterFunc(50*time.Millisecond, func() { _ = source.Close() })
	require.NoError(t, Rename(from, to))
	require.NoError(t, Remove(to))
}

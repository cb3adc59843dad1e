package disk

import (
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestUnitsOfStatfs(t *testing.T) {
	for name, c := range map[string]struct {
		answer unix.Statfs_t
		free   uint64
		ok     bool
	}{
		"virtiofs":       {unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 1 << 20, Bavail: 2048}, 8 << 20, true},
		"without Frsize": {unix.Statfs_t{Bsize: 512, Blocks: 100, Bavail: 2}, 1024, true},
		"full":           {unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: 100}, 0, true},
		"does not count": {unix.Statfs_t{Bsize: 4096, Frsize: 4096}, 0, false},
	} {
		free, ok := freeOf(&c.answer)
		require.Equal(t, c.free, free, name)
		require.Equal(t, c.ok, ok, name)
	}
	free, ok := bytesOf(100, -5, 4096)
	require.True(t, ok, "a BSD whose reserve is in use is full, not unknown")
	require.Zero(t, free)
}

func TestDirectoryThatCannotBeSynced(t *testing.T) {
	supported, err := SyncDir("/proc") // fsync on /proc returns EINVAL
	require.NoError(t, err)
	require.False(t, supported)

	_, err = SyncDir(filepath.Join(t.TempDir(), "missing"))
	require.ErrorIs(t, err, fs.ErrNotExist)
}

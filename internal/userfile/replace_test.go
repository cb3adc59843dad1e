package userfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func contents(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

func TestFailedWriteChangesNothing(t *testing.T) {
	dir := t.TempDir()
	path, errFull := filepath.Join(dir, "m.csv"), errors.New("the disk is full")
	require.NoError(t, os.WriteFile(path, []byte("typed"), 0o600))
	_, err := ReplaceAndKeep(path, []byte("typed"), func(io.Writer) error { return errFull })
	require.ErrorIs(t, err, errFull)
	require.Equal(t, "typed", contents(t, path))
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 1)
}

func TestFailedRenameLeavesNoTemporaryFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "m.json")
	require.Error(t, Replace(path, func(io.Writer) error { return os.Mkdir(path, 0o700) }))
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 1)
}

package userfile

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadRefusesOnlyAFilePastTheLimit(t *testing.T) {
	name := filepath.Join(t.TempDir(), "run.jsonl")
	_, err := Read(name)
	require.ErrorIs(t, err, fs.ErrNotExist)

	require.NoError(t, os.WriteFile(name, []byte("a\r\n\xff"), 0o600))
	data, err := Read(name)
	require.NoError(t, err)
	require.Equal(t, "a\r\n\xff", string(data))

	require.NoError(t, os.Truncate(name, Limit+1))
	_, err = Read(name)
	require.ErrorIs(t, err, ErrTooLarge)
	require.ErrorContains(t, err, "run.jsonl: the file is larger than raftlab's limit of 256 MiB")
	_, err = ReadText(name)
	require.ErrorIs(t, err, ErrTooLarge)
}

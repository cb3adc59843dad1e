package server

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSystemDroppedLogTailIsLoggedOnce(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, openAlone(t, dir, io.Discard, nil).Stop())
	file := filepath.Join(dir, "log-0000000001")
	segment, err := os.ReadFile(file)
	require.NoError(t, err)
	segment[len(bytes.TrimRight(segment, "\x00"))+512] = 1 // one sector of a batch has reached the disk
	require.NoError(t, os.WriteFile(file, segment, 0o600))

	var first, second bytes.Buffer
	require.NoError(t, openAlone(t, dir, &first, nil).Stop())
	require.Regexp(t, `level=INFO msg="dropped .*log-0000000001, offset \d+`, first.String())
	require.NoError(t, openAlone(t, dir, &second, nil).Stop())
	require.NotContains(t, second.String(), "dropped")
}

package main

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// .ci/install unpacks and runs the tar archive for Linux. This test covers the zip format of the
// archive for Windows.
func TestZipHasItsFiles(t *testing.T) {
	archive, err := packZip([]file{{"raftkv-1/raftkv.exe", 0o755, []byte("MZ")}}, time.Unix(1e9, 0).UTC())
	require.NoError(t, err)
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	require.NoError(t, err)
	data, err := fs.ReadFile(r, "raftkv-1/raftkv.exe")
	require.NoError(t, err)
	require.Equal(t, "MZ", string(data))
}

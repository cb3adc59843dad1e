//go:build long

package grade

import (
	"archive/tar"
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/ulikunitz/xz"
)

// The reader's dictionary grows with the data, so only a large archive shows how much memory it needs.
func TestLargeArchiveFitsWithTheLargestDictionary(t *testing.T) {
	var packed bytes.Buffer
	compressor, err := xz.NewWriter(&packed)
	require.NoError(t, err)
	w := tar.NewWriter(compressor)
	for name, data := range map[string][]byte{"lab/raft.go": []byte(archivedText), "lab/test.log": make([]byte, maxUnpacked-1<<20)} {
		require.NoError(t, w.WriteHeader(&tar.Header{Name: name, Size: int64(len(data))}))
		_, err = w.Write(data)
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	require.NoError(t, compressor.Close())

	sources, err := unpackBytes(withDictionary(packed.Bytes(), 37)) // 1.5 GiB
	require.NoError(t, err)
	require.Len(t, sources, 1)
}

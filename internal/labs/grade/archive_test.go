package grade

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	parts "raftkv/internal/published"
)

func TestMain(m *testing.M) {
	UnpackIfAsked()
	debug.SetGCPercent(400) // the tests allocate a lot and keep little
	parts.Main(m)
}

// archivedText is the text of lab/raft.go in all archives of testdata.
const archivedText = "package raft\n"

// sampleArchives returns an archive of each format that has a checksum, by name.
func sampleArchives(t *testing.T) map[string][]byte {
	t.Helper()
	var tgz, zipped bytes.Buffer
	compressor := gzip.NewWriter(&tgz)
	w := tar.NewWriter(compressor)
	require.NoError(t, w.WriteHeader(&tar.Header{Name: "lab/raft.go", Size: int64(len(archivedText))}))
	_, err := w.Write([]byte(archivedText))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	_, err = compressor.Write(make([]byte, 8192)) // the tar program fills its last block
	require.NoError(t, err)
	require.NoError(t, compressor.Close())

	z := zip.NewWriter(&zipped)
	f, err := z.Create("lab/raft.go")
	require.NoError(t, err)
	_, err = f.Write([]byte(archivedText))
	require.NoError(t, err)
	require.NoError(t, z.Close())

	archives := map[string][]byte{"lab.tar.gz": tgz.Bytes(), "lab.zip": zipped.Bytes()}
	for _, name := range []string{"lab.7z", "lab.rar", "lab.tar.xz", "lab.tar.zst", "lab.tar.bz2"} {
		archives[name], err = os.ReadFile(filepath.Join("testdata", name))
		require.NoError(t, err)
	}
	return archives
}

func unpackBytes(data []byte) ([]source, error) {
	u := &unpacker{}
	err := u.archive("", 1, opener(bytes.NewReader(data)))
	return u.sources, err
}

func TestZerosAfterAnArchiveAreNoDamage(t *testing.T) {
	for name, whole := range sampleArchives(t) {
		paddings := []int{1, 10240 - len(whole)}
		if name != "lab.7z" && name != "lab.tar.xz" { // each of those takes a process
			paddings = append(paddings, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12)
		}
		for _, zeros := range paddings {
			sources, err := unpackBytes(slices.Concat(whole, make([]byte, zeros)))
			require.NoError(t, err, "%s with %d zeros", name, zeros)
			require.Len(t, sources, 1, name)
			require.Equal(t, archivedText, string(sources[0].text), name)
		}
	}
}

// A second process unpacks 7z and xz. Its success must not hide that the submission was refused meanwhile.
func TestTheErrorOfAMemberEndsTheArchive(t *testing.T) {
	archives, refused := sampleArchives(t), errors.New("the member is refused")
	for _, name := range []string{"lab.7z", "lab.tar.xz"} {
		err := eachOfConfined(archives[name], func(r io.Reader) io.Reader { return r }, func(member) error { return refused })
		require.ErrorIs(t, err, refused, name)
	}
}

func TestZstdCanBeginWithASkippableFrame(t *testing.T) {
	for _, frame := range []string{"\x50\x2a\x4d\x18\x04\x00\x00\x00size", "\x5f\x2a\x4d\x18\x00\x00\x00\x00"} {
		sources, err := unpackBytes(append([]byte(frame), sampleArchives(t)["lab.tar.zst"]...))
		require.NoError(t, err)
		require.Len(t, sources, 1)
		require.Equal(t, archivedText, string(sources[0].text))
	}
}

package kvservice

import (
	"bytes"
	"hash/crc32"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func snapshotFile(t *testing.T, body string) (SnapshotHeader, []byte) {
	h := SnapshotHeader{
		Format: snapshotFormat, Cluster: "00000000000000ab", ClusterName: "raftkv", Server: 2, Index: 7, Term: 3,
		Configuration: api.Configuration{Index: 5, Voters: []uint64{1, 2}, Learners: []uint64{4}},
	}
	var file bytes.Buffer
	require.NoError(t, WriteSnapshotFile(&file, h, func(w io.Writer) error {
		_, err := io.WriteString(w, body)
		return err
	}))
	h.Bytes, h.CRC32C = uint64(len(body)), crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli))
	return h, file.Bytes()
}

func TestSnapshotFileComesBack(t *testing.T) {
	for _, body := range []string{"", "x", strings.Repeat("long\n", 100_000)} {
		h, file := snapshotFile(t, body)
		got, r, err := ReadSnapshotFile(iotest.OneByteReader(bytes.NewReader(file)))
		require.NoError(t, err)
		require.Equal(t, h, got)
		data, err := io.ReadAll(r)
		require.NoError(t, err)
		require.Equal(t, body, string(data))
	}
}

// The bytes of format 1. People keep such files, so they must stay readable.
func TestGoldenSnapshotFile(t *testing.T) {
	_, file := snapshotFile(t, "state")
	require.Equal(t, `{"Format":"raftkv-snapshot-1","Cluster":"00000000000000ab","ClusterName":"raftkv","Server":2,"Index":7,"Term":3,`+
		`"Configuration":{"Index":5,"Voters":[1,2],"Learners":[4]},"Bytes":5,"CRC32C":1725655263}`+"\nstate", string(file))
}

// Wherever a file is cut, and whichever byte of the snapshot is changed, it is
// not taken for a whole one.
func TestSnapshotFileDamaged(t *testing.T) {
	_, file := snapshotFile(t, "some state of a store")
	read := func(file []byte) error {
		_, r, err := ReadSnapshotFile(bytes.NewReader(file))
		if err == nil {
			_, err = io.Copy(io.Discard, r)
		}
		return err
	}
	require.NoError(t, read(file))
	body := bytes.IndexByte(file, '\n') + 1
	for n := range file {
		want := ErrNoSnapshotFile
		if n >= body {
			want = ErrDamagedSnapshotFile
			changed := bytes.Clone(file)
			changed[n] ^= 1
			require.ErrorIs(t, read(changed), ErrDamagedSnapshotFile, "byte %d", n)
		}
		require.ErrorIs(t, read(file[:n]), want, "cut at %d", n)
	}
	require.ErrorIs(t, read(append(bytes.Clone(file), 'x')), ErrDamagedSnapshotFile)
	newer := read(bytes.Replace(file, []byte("snapshot-1"), []byte("snapshot-2"), 1))
	require.ErrorIs(t, newer, ErrNoSnapshotFile)
	require.ErrorContains(t, newer, `it has the format "raftkv-snapshot-2"`)
	require.ErrorIs(t, read(make([]byte, 200<<10)), ErrNoSnapshotFile)
}

func TestOtherFilesAreNamed(t *testing.T) {
	for file, want := range map[string]string{
		"\x1f\x8b\x08\x00":     "(gzip)",
		"\x28\xb5\x2f\xfd\x04": "(zstd)",
		"\xfd7zXZ\x00":         "(xz)",
		"BZh91AY":              "(bzip2)",
		"PK\x03\x04\x14":       "(zip)",
		"b.snap" + string(make([]byte, 251)) + "ustar\x0000": "(tar)",
		"raftkvsn" + string(make([]byte, 200<<10)):           "own snapshot",
	} {
		_, _, err := ReadSnapshotFile(bytes.NewReader([]byte(file)))
		require.ErrorIs(t, err, ErrNoSnapshotFile)
		require.ErrorContains(t, err, want)
	}
}

// headerOnly is a disk that is full after the first write.
type headerOnly struct{ full bool }

func (h *headerOnly) Write(b []byte) (int, error) {
	if h.full {
		return 0, io.ErrShortWrite
	}
	h.full = true
	return len(b), nil
}

func TestSnapshotFileReportsAWriteErrorThatItsFunctionIgnores(t *testing.T) {
	for _, size := range []int{1, 1 << 20} {
		err := WriteSnapshotFile(new(headerOnly), SnapshotHeader{}, func(w io.Writer) error {
			_, _ = w.Write(make([]byte, size))
			return nil
		})
		require.ErrorIs(t, err, io.ErrShortWrite, "%d bytes", size)
	}
}

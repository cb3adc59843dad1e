package grade

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/gotool"
)

// withDictionary changes the size of the dictionary that the first block of an xz archive asks for.
func withDictionary(data []byte, code byte) []byte {
	data[16] = code
	binary.LittleEndian.PutUint32(data[20:], crc32.ChecksumIEEE(data[12:20]))
	return data
}

// Only Linux limits the memory of the second process.
func TestNoHeaderChoosesTheGradersMemory(t *testing.T) {
	// This dictionary of 1.5 GiB is the largest that xz writes. The reader takes only what the data needs.
	sources, err := unpackBytes(withDictionary(sampleArchives(t)["lab.tar.xz"], 37))
	require.NoError(t, err)
	require.Len(t, sources, 1)

	damagedXZ := sampleArchives(t)["lab.tar.xz"]
	damagedXZ[20]++ // the checksum of the block's header
	_, err = unpackBytes(damagedXZ)
	require.EqualError(t, err, "it does not unpack as an archive (xz: checksum error for block header)")

	// The header announces 4,294,967,295 files.
	_, err = unpackBytes(archive7z("", "\x01\x05\xf0\xff\xff\xff\xff\x00\x00"))
	require.ErrorContains(t, err, errUnpacking.Error())

	// The only file has three bytes, and is compressed with PPMd, whose header says how much memory it needs.
	withModel := func(memory string) []byte {
		return archive7z("\x00\x68\x02\xef\xf9\xab\xc6\x00",
			"\x01\x04\x06\x00\x01\x09\x08\x00\x07\x0b\x01\x00\x01\x23\x03\x04\x01\x05\x06"+memory+
				"\x0c\x03\x00\x08\x00\x00\x05\x01\x11\x05\x00a\x00\x00\x00\x00\x00")
	}
	_, err = unpackBytes(withModel("\x00\x00\x01\x00")) // 64 KiB
	require.NoError(t, err)
	_, err = unpackBytes(withModel("\x00\x00\x00\x40")) // 1 GiB
	require.ErrorIs(t, err, errTooHard)
}

func archive7z(packed, header string) []byte {
	start := binary.LittleEndian.AppendUint64(nil, uint64(len(packed)))
	start = binary.LittleEndian.AppendUint64(start, uint64(len(header)))
	start = binary.LittleEndian.AppendUint32(start, crc32.ChecksumIEEE([]byte(header)))
	signature := binary.LittleEndian.AppendUint32([]byte(magic7z+"\x27\x1c\x00\x04"), crc32.ChecksumIEEE(start))
	return slices.Concat(signature, start, []byte(packed+header))
}

func TestAnUnpackerThatCannotStartGivesNoMark(t *testing.T) {
	upload := filepath.Join(t.TempDir(), "ada.7z")
	require.NoError(t, os.WriteFile(upload, sampleArchives(t)["lab.7z"], 0o600))
	// The lowest free descriptor is enough to read the upload, but not for the unpacker's pipes.
	free, err := syscall.Open(upload, syscall.O_RDONLY, 0)
	require.NoError(t, err)
	require.NoError(t, syscall.Close(free))
	var usual syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &usual))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: uint64(free) + 1, Max: usual.Max}))
	_, err = new(taker).take(Submission{Login: "ada", Path: upload})
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &usual))
	require.ErrorIs(t, err, gotool.ErrSetup)
	require.ErrorIs(t, err, syscall.EMFILE)
}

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

// Only Linux limits the memory of the second process.
func TestNoHeaderChoosesTheGradersMemory(t *testing.T) {
	withDictionary := func(code byte) []byte {
		data := sampleArchives(t)["lab.tar.xz"]
		data[16] = code
		binary.LittleEndian.PutUint32(data[20:], crc32.ChecksumIEEE(data[12:20]))
		return data
	}
	sources, err := unpackBytes(withDictionary(28)) // 64 MiB, as xz -9 chooses
	require.NoError(t, err)
	require.Len(t, sources, 1)
	_, err = unpackBytes(withDictionary(36)) // 1 GiB
	require.ErrorIs(t, err, errTooHard)

	// A 7z archive whose header announces 4,294,967,295 files.
	header := []byte{0x01, 0x05, 0xf0, 0xff, 0xff, 0xff, 0xff, 0x00, 0x00}
	start := binary.LittleEndian.AppendUint64(make([]byte, 8), uint64(len(header)))
	start = binary.LittleEndian.AppendUint32(start, crc32.ChecksumIEEE(header))
	signature := binary.LittleEndian.AppendUint32([]byte(magic7z+"\x27\x1c\x00\x04"), crc32.ChecksumIEEE(start))
	_, err = unpackBytes(slices.Concat(signature, start, header))
	require.ErrorIs(t, err, errTooHard)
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

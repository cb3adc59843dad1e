package grade

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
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

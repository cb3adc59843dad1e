//go:build long

package grade

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// changeBits changes one bit after the other, but only every nth. The archive must be refused, or yield the true text.
func changeBits(t *testing.T, whole []byte, nth int) {
	t.Helper()
	refused := 0
	for bit := 8 * 6; bit < 8*len(whole); bit += nth { // without its first bytes, a file is no archive
		data := bytes.Clone(whole)
		data[bit/8] ^= 1 << (bit % 8)
		sources, err := unpackBytes(data)
		if err != nil {
			refused++
			require.Regexp(t, "does not unpack|damaged|password|unsupported compression|unpacks to more", err, "bit %d", bit)
			require.Empty(t, sources, "bit %d", bit)
		}
		for _, s := range sources {
			if s.text != nil {
				require.Equal(t, archivedText, string(s.text), "bit %d", bit)
			}
		}
	}
	require.Positive(t, refused)
}

func TestADamagedArchiveIsNotMarked(t *testing.T) {
	for name, whole := range sampleArchives(t) {
		nth := 1
		if name == "lab.7z" || name == "lab.tar.xz" {
			nth = 271 // each takes a process, so the long test has more bits
		}
		t.Run(name, func(t *testing.T) { changeBits(t, whole, nth) })
	}
}

func TestZerosDoNotRepairATruncatedArchive(t *testing.T) {
	archives := sampleArchives(t)
	for _, name := range []string{"lab.tar.gz", "lab.tar.bz2", "lab.tar.zst"} {
		for length := 6; length < len(archives[name])-10; length++ { // the last bytes hold no data
			_, err := unpackBytes(slices.Concat(archives[name][:length], []byte{0}))
			require.Error(t, err, "%d bytes of %s", length, name)
		}
	}
}

package store

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestRenumber(t *testing.T) {
	const index = 1_800_000_000_000_000
	skip := func(n uint64) func(uint64) uint64 { return func(uint64) uint64 { return n } }
	large := newLog(t)
	large.set("x", strings.Repeat("x", 3*snapshotPiece))
	for _, st := range []*Store{New(), goldenStore(t), goldenStoreOfFormat4(t), large.a} {
		before := snapshotOf(t, st)
		require.NoError(t, st.SkipVersions(1000))
		st.appliedIndex = index
		for _, r := range []io.Reader{bytes.NewReader(before), iotest.OneByteReader(bytes.NewReader(before))} {
			skipped, err := Renumber(r, index, skip(1000))
			require.NoError(t, err)
			after, err := io.ReadAll(skipped)
			require.NoError(t, err)
			require.Equal(t, snapshotOf(t, st), after)
		}
		_, err := Renumber(bytes.NewReader(before), index, skip(1<<62))
		require.ErrorContains(t, err, "cannot skip")
		_, err = Renumber(bytes.NewReader(before[:3]), index, skip(1))
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	}
}

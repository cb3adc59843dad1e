package store

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestSkipVersionsIn(t *testing.T) {
	large := newLog(t)
	large.set("x", strings.Repeat("x", 3*snapshotPiece))
	for _, st := range []*Store{New(), goldenStore(t), goldenStoreOfFormat4(t), large.a} {
		before := snapshotOf(t, st)
		require.NoError(t, st.SkipVersions(1000))
		for _, r := range []io.Reader{bytes.NewReader(before), iotest.OneByteReader(bytes.NewReader(before))} {
			skipped, err := SkipVersionsIn(r, 1000)
			require.NoError(t, err)
			after, err := io.ReadAll(skipped)
			require.NoError(t, err)
			require.Equal(t, snapshotOf(t, st), after)
		}
		_, err := SkipVersionsIn(bytes.NewReader(before), 1<<62)
		require.ErrorContains(t, err, "cannot skip")
		_, err = SkipVersionsIn(bytes.NewReader(before[:3]), 1)
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	}
}

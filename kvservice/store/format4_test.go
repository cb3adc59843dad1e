package store

import (
	"bytes"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// Only an upgrade takes a store beyond format 4, because servers that know only format 4 can still be
// members. The test uses the literal 4, so that it still checks this after NewestFormat has been
// raised.
func TestStoreOfFormat4KeepsItsFormat(t *testing.T) {
	const format = 4
	for name, open := range map[string]func(*testing.T) *Store{
		"from its log":       goldenStoreOfFormat4,
		"begun with 88035eb": func(t *testing.T) *Store { return olderStore(t) },
		"from its snapshot": func(t *testing.T) *Store {
			b, err := os.ReadFile("testdata/snapshot-4.bin")
			require.NoError(t, err)
			st, err := ReadSnapshot(bytes.NewReader(b))
			require.NoError(t, err)
			return st
		},
	} {
		t.Run(name, func(t *testing.T) {
			st := open(t)
			for _, c := range []Command{{Kind: KindPut, Key: "x"}, {Kind: KindTick}} {
				require.Equal(t, format, st.Format())
				b := st.Encode(&c)
				require.LessOrEqual(t, int(b[0]), format, "kind %d", c.Kind)
				applyNext(t, st, b)
			}
			require.EqualValues(t, format, snapshotOf(t, st)[0])
		})
	}
}

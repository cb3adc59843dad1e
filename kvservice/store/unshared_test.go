package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBytesNotIn(t *testing.T) {
	for _, size := range []int{100, 10_000} { // small values share a block, and each large value has its own block
		const keys = 4000
		st := New()
		write := func(from, to int) {
			for i := from; i < to; i++ {
				p := st.data.items.find(fmt.Sprintf("%05d", i))
				st.data.putAt(&p, item{strings.Repeat("v", size), st.data.writes + 1})
			}
		}
		write(0, keys)
		old := st.View()
		require.Zero(t, old.BytesNotIn(st.View()))

		for range 1000 {
			write(7, 8)
			st.View()
		}
		require.Less(t, old.BytesNotIn(st.View()), uint64(size+16<<10), "one key counts once, however often it changes")

		write(0, keys/2)
		require.InEpsilon(t, old.Bytes()/2, old.BytesNotIn(st.View()), 0.15)
		for i := keys / 2; i < keys; i++ {
			p := st.data.items.find(fmt.Sprintf("%05d", i))
			st.data.deleteAt(&p, st.data.writes+1)
		}
		require.InEpsilon(t, old.Bytes(), old.BytesNotIn(st.View()), 0.15)
		require.Equal(t, old.BytesNotIn(New().View()), old.BytesNotIn(st.View()))
	}
}

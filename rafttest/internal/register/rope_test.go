package register

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRopesCompareLikeStrings(t *testing.T) {
	type pair struct {
		rope rope
		text string
	}
	all := []pair{{}}
	for range 3 {
		for _, p := range all {
			for _, piece := range []string{"", "a", "b", "ab", "bab"} {
				all = append(all, pair{p.rope.append(piece), p.text + piece})
			}
		}
	}
	for _, a := range all {
		require.Equal(t, newRope(a.text).checksum, a.rope.checksum, a.text)
		require.Equal(t, a.text, a.rope.String())
		for _, b := range all {
			if want := a.text == b.text; a.rope.equal(b.rope) != want || a.rope.is(b.text) != want {
				t.Fatalf("comparing %q with %q must give %t", a.text, b.text, want)
			}
		}
	}
}

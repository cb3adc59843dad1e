package lincheck

import (
	"runtime"
	"strings"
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
		for _, b := range all {
			if want := a.text == b.text; a.rope.equal(b.rope) != want || a.rope.is(b.text) != want {
				t.Fatalf("comparing %q with %q must give %t", a.text, b.text, want)
			}
		}
	}
}

func TestSearchDoesNotCopyLongValues(t *testing.T) {
	const steps, size = 1000, 100_000
	history := []Operation{
		applied(1, Put, strings.Repeat("x", size), 1, 2, false, ""),
		applied(1, Get, "", 100, 101, true, "impossible"),
	}
	for i, letter := range "abcdefghij" {
		history = append(history, without(Unknown, 2+i, Append, string(letter), int64(3+i)))
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	require.ErrorIs(t, Check(history, steps), ErrUndecided)
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(steps*size/50))
}

package lincheck

import (
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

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

package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRatioOf(t *testing.T) {
	require.Equal(t, "1.20 ± 0.00", ratioOf([]float64{1.2, 1.2, 1.2}).String())
	require.Equal(t, "1.00 ± 1.19", ratioOf([]float64{2, 0.5, 2, 0.5}).String(), "twice and half as fast make a tie")
}

func TestEachContenderIsFirstOnce(t *testing.T) {
	names := []string{"a", "b", "c"}
	for round, want := range [][]string{{"a", "b", "c"}, {"b", "c", "a"}, {"c", "a", "b"}, {"a", "b", "c"}} {
		require.Equal(t, want, rotated(names, round))
	}
}

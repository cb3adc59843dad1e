package chaos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestScanMustBeOfOneState(t *testing.T) {
	writes := []written{{"a", 1}, {"b", 2}, {"a", 3}, {"b", 4}}
	check := func(a, b uint64) error {
		return checkScans([]scan{{"here", map[string]api.Item{"a": {Key: "a", Version: a}, "b": {Key: "b", Version: b}}}}, writes)
	}
	for _, state := range [][2]uint64{{0, 0}, {1, 0}, {1, 2}, {3, 2}, {3, 4}} {
		require.NoError(t, check(state[0], state[1]))
	}
	require.ErrorContains(t, check(1, 4), "it has version 4 of b, but lacks version 3 of a")
	require.ErrorContains(t, check(0, 2), "lacks version 1 of a")
}

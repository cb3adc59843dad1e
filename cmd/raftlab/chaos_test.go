package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// One seed cannot meet every event. That is no broken rule, so only --coverage fails for it.
func TestChaosDemandsCoverageOnlyOnRequest(t *testing.T) {
	out, err := lab(t, "chaos", "--profile", "commands", "--seeds", "1")
	require.NoError(t, err)
	require.NotContains(t, out, "FAILED")

	out, err = lab(t, "chaos", "--profile", "commands", "--seeds", "1", "--coverage")
	require.ErrorIs(t, err, errFound)
	require.Contains(t, out, "FAILED coverage: never met: ")
}

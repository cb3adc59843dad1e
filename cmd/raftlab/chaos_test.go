package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Not every counted event can occur in one seed. That breaks no rule, so chaos fails for it only with
// --coverage.
func TestChaosDemandsCoverageOnlyOnRequest(t *testing.T) {
	out, err := lab(t, "chaos", "--profile", "commands", "--seeds", "1")
	require.NoError(t, err)
	require.NotContains(t, out, "FAILED")

	out, err = lab(t, "chaos", "--profile", "commands", "--seeds", "1", "--coverage")
	require.ErrorIs(t, err, errFound)
	require.Contains(t, out, "FAILED coverage: never met: ")
}

package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/sim"
)

// For every bug, zoo try NAME must find a test or seeds to run, and a patch to print.
func TestEveryBugCanBeTried(t *testing.T) {
	_, all, err := zooBugs(nil)
	require.NoError(t, err)
	require.NotEmpty(t, all)
	for _, b := range all {
		test, err := testOf(b, nil)
		if !assert.NoError(t, err) {
			continue
		}
		assert.NotEmpty(t, diffFor(b, testedFolder(b, test)), "%s: the patch changes nothing that %s tests", b.Page(), test)
		if test.Package == "" {
			_, err := sim.ProfileNamed(test.Profile)
			assert.NoError(t, err, b.Page())
		}
	}
}

func TestZooTryTakesAFolderAsTheShellCompletesIt(t *testing.T) {
	_, chosen, err := zooBugs([]string{"double-vote"})
	require.NoError(t, err)
	want, err := testOf(chosen[0], []string{"part1-election"})
	require.NoError(t, err)
	for _, folder := range []string{"part1-election/", "./part1-election", filepath.FromSlash("./part1-election/")} {
		got, err := testOf(chosen[0], []string{folder})
		require.NoError(t, err, folder)
		require.Equal(t, want, got, folder)
	}
}

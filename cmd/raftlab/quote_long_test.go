//go:build long && unix

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestShrinkQuotesItsFilesAndNamesTheFailureOnce(t *testing.T) {
	dir := t.TempDir()
	_, err := lab(t, "zoo", "overlay", "double-vote", "--out", dir) // only a planted bug makes a seed fail
	require.NoError(t, err)
	file := filepath.Join(dir, "my $seed")
	out, err := exec.CommandContext(t.Context(), "go", "run", "-overlay", filepath.Join(dir, "overlay.json"), ".",
		"shrink", "--seed", "1", "--out", file+".json").CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.Contains(t, string(out), "vote once: server")
	assert.NotContains(t, string(out), "vote once: vote once")
	assert.Contains(t, string(out), " replay --decisions '"+file+".json'\n")
	assert.Contains(t, string(out), " scenario run '"+file+".txt'\n")
}

func TestExploreQuotesItsFolder(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my $site")
	out, err := lab(t, "explore", "--out", dir)
	require.NoError(t, err)
	assert.True(t, strings.HasSuffix(out, " http.server -d '"+dir+"'\n"), out)
}

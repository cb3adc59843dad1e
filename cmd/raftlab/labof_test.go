package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

// A skeleton can have files of earlier parts. The commands still know which lab it is.
func TestEverySkeletonIsRecognised(t *testing.T) {
	for _, part := range labs.Parts() {
		dir := filepath.Join(t.TempDir(), "mine")
		_, err := lab(t, "skeleton", part, "--out", dir)
		require.NoError(t, err)
		found, err := labOf(dir, "")
		require.NoError(t, err)
		require.Equal(t, part, found.Part)
	}
	_, err := labOf(filepath.Join("..", ".."), "")
	require.ErrorContains(t, err, "cannot tell which part")
}

func TestMissingFolderIsNamed(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mine6")
	_, err := lab(t, "check", dir)
	require.ErrorContains(t, err, "there is no folder "+dir)
}

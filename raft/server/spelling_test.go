package server

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The system cannot resolve this path, so it knows the free space only for the cleaned one.
func TestSystemNodeExaminesTheDirectoryThatItUses(t *testing.T) {
	var log strings.Builder
	n := openAlone(t, t.TempDir()+"/missing/../data", &log, nil)
	require.NoError(t, n.Stop())
	_, known := n.FreeBytes()
	require.Equal(t, !known, strings.Contains(log.String(), "the free space of this disk is unknown"), log.String())
}

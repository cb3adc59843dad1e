package rafttest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnchangedValueIsAbridgedOnce(t *testing.T) {
	known, data := abridgedValues{}, map[string]string{}
	value := strings.Repeat("a", 2000)
	allocations := testing.AllocsPerRun(100, func() {
		data["x"] = value
		known.shorten(data)
	})
	require.Zero(t, allocations)
	require.Contains(t, data["x"], "(2000 bytes")

	known.shorten(nil)
	require.Empty(t, known, "the value of a deleted key must be released")
}

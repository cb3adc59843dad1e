package main

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStarterWarnsOfAShortenedCommit(t *testing.T) {
	for version, warns := range map[string]bool{"1a2b3c4": true, strings.Repeat("1a", 20): false, "v0.8": false} {
		var said strings.Builder
		c := newCommand()
		c.SetOut(io.Discard)
		c.SetErr(&said)
		c.SetArgs([]string{"starter", "part1", "--out", t.TempDir(), "--from", "school/raftkv@" + version})
		require.NoError(t, c.Execute())
		require.Equal(t, warns, strings.Contains(said.String(), "git rev-parse "+version), "%s: %s", version, &said)
	}
}

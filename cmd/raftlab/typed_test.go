package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFlagsAreReadAsTyped(t *testing.T) {
	chaos, _, err := newCommand().Find([]string{"chaos"})
	require.NoError(t, err)
	require.NoError(t, chaos.ParseFlags([]string{"--seeds", "010"}))
	require.Equal(t, "10", chaos.Flags().Lookup("seeds").Value.String())
	require.ErrorContains(t, chaos.ParseFlags([]string{"--duration", "-1m"}), "negative")
}

func TestFlagThatWouldBeIgnoredIsRefused(t *testing.T) {
	for want, args := range map[string][]string{
		"only once":              {"grade", "submissions", "--only", "ada", "--only", "bob"},
		"unknown shorthand flag": {"-v", "zoo", "list"},
	} {
		c := newCommand()
		c.SetArgs(args)
		require.ErrorContains(t, c.Execute(), want)
	}
}

package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/pages"
)

// Every raftkv command in the documentation, also in running text, has a valid subcommand, flags and
// arguments.
func TestCommandsOfThePages(t *testing.T) {
	all, err := pages.Commands(pages.Project(t, "../.."))
	require.NoError(t, err)
	checked := 0
	for _, c := range all {
		if c.Program != "raftkv" {
			continue
		}
		checked++
		c.Args = allowNegativeNumbers(rootCommand(), c.Args)
		if _, err := c.Parse(rootCommand()); err != nil {
			t.Errorf("%s: %v", c, err)
		}
	}
	require.NotZero(t, checked)
	t.Logf("%d commands", checked)
}

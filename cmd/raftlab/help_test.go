package main

import (
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/pages"
)

// withSubcommands returns c and all commands below it, including the hidden ones.
func withSubcommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, withSubcommands(sub)...)
	}
	return all
}

func TestHelpHasNoGoNames(t *testing.T) {
	goType := regexp.MustCompile(`\[=true\|false\]|--[\w-]+ (\*\S+|bool|u?int\d*|float\d*|strings?|string[A-Z]\w+|duration)  `)
	goField := regexp.MustCompile(`\b[A-Z][a-z]+[A-Z]\w*`)
	for _, c := range withSubcommands(newCommand()) {
		help, err := lab(t, append(strings.Fields(c.CommandPath())[1:], "--help")...)
		require.NoError(t, err)
		assert.Empty(t, goType.FindAllString(help, -1), c.CommandPath())
		assert.Empty(t, goField.FindAllString(strings.ReplaceAll(help, "GitHub", ""), -1), c.CommandPath())
	}
}

// An example can be wider, because a command must stay on one line.
func TestHelpFitsEightyColumns(t *testing.T) {
	exampleLines, wide := regexp.MustCompile(`\nExamples:(\n.+)+`), regexp.MustCompile(`(?m)^.{81,}`)
	for _, c := range withSubcommands(newCommand()) {
		help, err := lab(t, append(strings.Fields(c.CommandPath())[1:], "--help")...)
		require.NoError(t, err)
		assert.Empty(t, wide.FindAllString(exampleLines.ReplaceAllString(help, ""), -1), c.CommandPath())
	}
}

func TestEachCommandIsInAGroup(t *testing.T) {
	for _, c := range newCommand().Commands() {
		assert.True(t, c.Hidden || c.GroupID != "", c.Name())
	}
}

// The examples in the help texts use commands, flags and arguments that exist.
func TestExamplesOfTheHelp(t *testing.T) {
	known := loadKnownNames(t)
	for _, c := range withSubcommands(newCommand()) {
		examples, err := pages.Commands(fstest.MapFS{"help.md": {Data: []byte("```sh\n" + c.Example + "\n```\n")}})
		require.NoError(t, err)
		assert.Equal(t, c.Example == "", len(examples) == 0, c.CommandPath())
		for _, example := range examples {
			if example.Program == "raftlab" {
				assert.NoError(t, known.inCommand(example), "%s: %s", c.CommandPath(), example)
			}
		}
	}
}

func TestAFirstGuessGetsTheNextStep(t *testing.T) {
	_, err := lab(t, "check", "--json")
	require.ErrorContains(t, err, "use -w json")

	var stdout, stderr strings.Builder
	root := newCommand()
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	root.SetArgs([]string{"zoo", "lsit"})
	require.NoError(t, root.Execute())
	require.Contains(t, stdout.String(), "Usage:")
	require.Contains(t, stderr.String(), "did you mean list?")
}

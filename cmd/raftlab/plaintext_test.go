package main

import (
	"encoding/json"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

func TestEveryCommandEscapesControlCharacters(t *testing.T) {
	const text = "a\x1b[2J\rb\a\u009b\x7f\tü\r\n\n"
	var out, stderr strings.Builder
	root := newCommand()
	var visit func(*cobra.Command)
	visit = func(parent *cobra.Command) {
		for _, c := range parent.Commands() {
			require.True(t, c.PersistentPreRun == nil && c.PersistentPreRunE == nil, "the hook of %s would replace that of the root", c.Name())
			visit(c)
		}
	}
	visit(root)
	root.AddCommand(&cobra.Command{Use: "echo", RunE: func(c *cobra.Command, _ []string) error {
		_, err := io.WriteString(io.MultiWriter(c.OutOrStdout(), c.ErrOrStderr()), text)
		return err
	}})
	root.SetOut(&out)
	root.SetErr(&stderr)
	root.SetArgs([]string{"echo"})
	require.NoError(t, root.Execute())
	require.Equal(t, `a\x1b[2J\x0db\x07\u009b\u007f`+"\tü\r\n\n", out.String())
	require.Equal(t, out.String(), stderr.String())
}

func TestEscapedJSONKeepsItsValue(t *testing.T) {
	const text = "\x1b\x7f\u009b\\"
	var out strings.Builder
	require.NoError(t, json.NewEncoder(plainText{&out}).Encode(text))
	var read string
	require.NoError(t, json.Unmarshal([]byte(out.String()), &read))
	require.Equal(t, text, read)
}

func TestAnUnknownHelpTopicIsNotOnTheStandardOutput(t *testing.T) {
	root := newCommand()
	root.InitDefaultHelpCmd()
	help, _, err := root.Find([]string{"help"})
	require.NoError(t, err)
	root.PersistentPreRun(help, nil)
	require.Same(t, os.Stderr, help.OutOrStderr())
}

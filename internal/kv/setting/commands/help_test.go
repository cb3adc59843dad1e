package commands

import (
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

func TestPlainHelp(t *testing.T) {
	root, sub := &cobra.Command{Use: "root"}, &cobra.Command{Use: "sub"}
	root.AddCommand(sub)
	root.PersistentFlags().Bool("try", false, "do not wait")
	sub.Flags().Uint64("limit", 20, "how many")
	sub.Flags().Duration("wait", 0, "how long")
	sub.Flags().StringArray("hosts", nil, "names")
	sub.Flags().String("out", "", "write this `file`")
	ReadAsTyped(root)
	PlainHelp(root)
	require.Equal(t, `Usage:

Flags:
      --hosts NAME,...   names
      --limit N          how many (default 20)
      --out FILE         write this file
      --wait DURATION    how long

Global Flags:
      --try   do not wait
`, sub.UsageString())
}

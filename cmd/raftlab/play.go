package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"raftkv/internal/explore"
	"raftkv/internal/userfile"

	"github.com/spf13/cobra"
)

func newPlay() *cobra.Command {
	c := &cobra.Command{
		Use:   "play " + strings.Join(explore.Parts(), "|"),
		Short: "Step through a part of the course, event by event",
		Long: `Play runs a cluster that you can crash and partition. Type one of the lines
below to see what it does. An empty line runs the next event: a message arrives,
or a timer fires. The same lines with the same seed always give the same run.

` + explore.Help,
		Example: `  raftlab play part1
  raftlab play part3 --servers 5 --seed 7`,
		Args:      cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		ValidArgs: explore.Parts(),
	}
	seed := c.Flags().Uint64("seed", 1, "the seed, which determines which server times out first and how long messages take")
	servers := c.Flags().Int("servers", 3, "how many servers, from 1 to 5; part8 has 5, of which 3 vote at first")
	script := c.Flags().String("script", "", "read the lines from this `FILE` (- for standard input)")
	c.RunE = func(c *cobra.Command, args []string) error {
		play := func(lines io.Reader) error {
			link := fmt.Sprintf("part=%s&seed=%d", args[0], *seed)
			if c.Flags().Changed("servers") {
				link += fmt.Sprint("&servers=", *servers)
			}
			return explore.Play(link, c.OutOrStdout(), lines, *script != "")
		}
		if *script == "" || *script == "-" {
			return play(c.InOrStdin())
		}
		text, err := userfile.ReadText(*script)
		if err != nil {
			return err
		}
		return play(bytes.NewReader(text))
	}
	return c
}

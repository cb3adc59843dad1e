package main

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"raftkv/internal/labs"
)

func newSkeleton() *cobra.Command {
	c := &cobra.Command{
		Use:   "skeleton part1|part2|… --out DIR",
		Short: "Write a part with holes, for a student to fill",
		Long: `Writes a Go module of its own that compiles: the part with the bodies of some
functions left out, its tests, and the packages that they import. It needs no
network.

With --from, the module has your own code from the lab before. Its README lists the new
holes, and your functions that must change. The old folder does not change.`,
		ValidArgs: labs.Parts(),
	}
	out := c.Flags().StringP("out", "o", "", "a new folder")
	drop := c.Flags().StringSlice("drop", nil, "leave out these functions, instead of the usual ones")
	from := c.Flags().String("from", "", "your folder of the lab before; its code is carried into the new one")
	c.MarkFlagsMutuallyExclusive("from", "drop")
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) != 1 || *out == "" {
			return fmt.Errorf("name a part and a new folder: raftlab skeleton part1 --out mine")
		}
		lab, err := labs.Load(args[0])
		if err != nil {
			return err
		}
		var notes []string
		if c.Flags().Changed("from") {
			notes, err = lab.Carry(*from, *out)
		} else {
			err = lab.Skeleton(*out, *drop)
		}
		if err != nil {
			return err
		}
		for _, note := range notes {
			fmt.Fprintln(c.OutOrStdout(), note)
		}
		fmt.Fprintf(c.OutOrStdout(), "%s: write the functions listed in README.md, in %s. Then, in that folder:\n  raftlab check\n",
			*out, filepath.ToSlash(filepath.Join(*out, filepath.FromSlash(lab.Dir))))
		return nil
	}
	return c
}

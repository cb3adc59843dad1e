package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/internal/labs"
)

func newHint() *cobra.Command {
	c := &cobra.Command{
		Use:   "hint CHECK | --take FUNCTION",
		Short: "Print a hint for a check, or take our version of one function",
		Example: `  raftlab hint replication/3
  raftlab hint replication/3 --level 2
  raftlab hint --take sendEntries`,
		Args: cobra.MaximumNArgs(1),
	}
	level := c.Flags().Int("level", 1, "1 asks a question, 2 says where to look, 3 says what to write")
	part := c.Flags().String("part", "", "part1 to part8 (default: the part in the current folder, or the first that has the check)")
	take := c.Flags().String("take", "", "put our version of this function into the lab in the current folder; yours stays as a comment")
	c.RunE = func(c *cobra.Command, args []string) error {
		if (*take == "") == (len(args) == 0) {
			return errors.New("name either a check or a function: raftlab hint alone/1, or raftlab hint --take startElection")
		}
		if *take != "" {
			return takeFunction(c.OutOrStdout(), *part, *take)
		}
		if *level < 1 || *level > 3 {
			return fmt.Errorf("unknown level %d; use 1, 2 or 3", *level)
		}
		parts := labs.Parts()
		if *part != "" {
			parts = []string{*part}
		} else if lab, err := labOf(".", ""); err == nil {
			parts = []string{lab.Part}
		}
		for _, name := range parts {
			lab, err := labs.Load(name)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(lab.Checks, func(check labs.Check) bool { return check.ID == args[0] })
			if i < 0 {
				continue
			}
			check := lab.Checks[i]
			s := screenOf(c.OutOrStdout())
			fmt.Fprintf(c.OutOrStdout(), "%s, %s: %s\n\n", name, check.ID, check.Title)
			s.Paragraph(check.Hints[*level-1])
			if changes := lab.ChangesFor(check.ID); len(changes) > 0 {
				fmt.Fprintln(c.OutOrStdout(), "\nIf you carried your code over from the previous lab, also look at:")
				for _, change := range changes {
					s.Item("- ", change.Function+": "+change.Question)
				}
			}
			if *level < 3 {
				fmt.Fprintf(c.OutOrStdout(), "\nMore: raftlab hint %s --part %s --level %d\n", check.ID, name, *level+1)
			}
			return nil
		}
		return fmt.Errorf("there is no check %q in %s; raftlab check lists the checks of a lab", args[0], strings.Join(parts, ", "))
	}
	return c
}

func takeFunction(out io.Writer, part, function string) error {
	lab, err := labOf(".", part)
	if err != nil {
		return err
	}
	file, err := lab.Take(lab.Locate("."), function)
	if err != nil {
		return err
	}
	screenOf(out).Paragraph(fmt.Sprintf("%s now has our version of %s. If you had written your own, it is kept above ours as a comment.", filepath.ToSlash(file), function))
	return nil
}

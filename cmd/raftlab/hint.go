package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/internal/labs"
)

func newHint() *cobra.Command {
	c := &cobra.Command{
		Use:   "hint [CHECK | --take FUNCTION]",
		Short: "Print a hint for a check, or take our version of one function",
		Long: `Each check has three hints. If you give neither a check nor a function, hint
checks the lab in the current folder and prints the hint for your next step.`,
		Example: `  raftlab hint
  raftlab hint replication/3
  raftlab hint replication/3 --level 2
  raftlab hint --take sendEntries`,
		Args: cobra.MaximumNArgs(1),
	}
	level := c.Flags().Int("level", 1, "how much to reveal: 1 asks a question, 2 says where to look, 3 says what to write")
	part := c.Flags().String("part", "", "the `PART`, part1 to part8 (default: the one in the current folder, or the first that has the check)")
	take := c.Flags().String("take", "", "put our version of this `FUNCTION` into the lab in the current folder; yours stays as a comment")
	c.RunE = func(c *cobra.Command, args []string) error {
		switch {
		case *take != "" && len(args) > 0:
			return errors.New("specify either a check or a function: raftlab hint alone/1, or raftlab hint --take startElection")
		case *take != "":
			return takeFunction(c.OutOrStdout(), *part, *take)
		case *level < 1 || *level > 3:
			return fmt.Errorf("unknown level %d; use 1, 2 or 3", *level)
		case len(args) > 0:
			return printHint(c.OutOrStdout(), *part, args[0], *level)
		}
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt)
		defer stop()
		return printNextHint(ctx, c.OutOrStdout(), *part, *level)
	}
	return c
}

// printHint prints a hint for the check id. part can be empty.
func printHint(out io.Writer, part, id string, level int) error {
	parts := labs.Parts()
	if part != "" {
		parts = []string{part}
	} else if lab, err := labOf(".", ""); err == nil {
		parts = []string{lab.Part}
	}
	for _, name := range parts {
		lab, err := labs.Load(name)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(lab.Checks, func(check labs.Check) bool { return check.ID == id })
		if i < 0 {
			continue
		}
		check := lab.Checks[i]
		s := screenOf(out)
		fmt.Fprintf(out, "%s, %s: %s\n\n", name, check.ID, check.Title)
		s.Paragraph(check.Hints[level-1])
		if changes := lab.ChangesFor(check.ID); len(changes) > 0 {
			fmt.Fprintln(out, "\nIf you carried your code over from the previous lab, also look at:")
			for _, change := range changes {
				s.Item("- ", change.Function+": "+change.Question)
			}
		}
		if level < 3 {
			fmt.Fprintf(out, "\nMore: raftlab hint %s --part %s --level %d\n", check.ID, name, level+1)
		}
		return nil
	}
	return fmt.Errorf("there is no check %q in %s; raftlab check lists a lab's checks", id, strings.Join(parts, ", "))
}

// printNextHint checks the lab in the current folder, and prints its next step with the hint that belongs to it.
func printNextHint(ctx context.Context, out io.Writer, part string, level int) error {
	lab, err := labOf(".", part)
	if err != nil {
		return fmt.Errorf("%w, or name a check: raftlab hint alone/1", err)
	}
	f, dir, s := checkFlags{named: ".", part: part}, lab.Locate("."), screenOf(out)
	v, err := f.verdict(ctx, lab, dir, s)
	if err != nil {
		return err
	}
	report := f.report(lab, dir, v)
	next := lab.Next(v, report.Tasks, false)
	s.Next(report, next)
	switch {
	case next.Task != nil:
		fmt.Fprint(out, "\nThis step works towards the following check.\n")
		return printHint(out, lab.Part, lab.CheckFor(*next.Task, v), level)
	case next.Failure != nil && next.Failure.Hint == "": // the failure says all there is to say
		fmt.Fprintln(out)
		s.Paragraph(next.Failure.Property)
	case next.Failure != nil:
		hintsPart, id := next.Failure.Clearest().HintsIn()
		if fmt.Fprintln(out); hintsPart != lab.Part || id != next.Failure.ID {
			fmt.Fprintln(out, "Your code breaks a rule covered by the following check.")
		}
		return printHint(out, hintsPart, id, level)
	}
	return nil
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

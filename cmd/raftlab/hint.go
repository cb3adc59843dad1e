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
			fmt.Fprintf(c.OutOrStdout(), "%s, %s: %s\n\n%s\n", name, check.ID, check.Title, wrap(check.Hints[*level-1], 78))
			if changes := lab.ChangesFor(check.ID); len(changes) > 0 {
				fmt.Fprintln(c.OutOrStdout(), "\nIf you have carried your code from the lab before, also look at:")
				for _, change := range changes {
					fmt.Fprintf(c.OutOrStdout(), "- %s\n", strings.ReplaceAll(wrap(change.Function+": "+change.Question, 76), "\n", "\n  "))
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
	fmt.Fprintf(out, "%s now has our version of %s. If you had written the function, your version is above it as a comment.\n", filepath.ToSlash(file), function)
	return nil
}

// printTodos lists the carried functions that still have their TODO comment. Those that a failed
// check can need come with their question.
func printTodos(out io.Writer, todos []labs.Todo, v labs.Verdict) {
	var others []string
	for _, todo := range todos {
		i := slices.IndexFunc(v.Checks, func(r labs.Result) bool { return r.Status == labs.Fail && slices.Contains(todo.Checks, r.ID) })
		if i < 0 {
			others = append(others, todo.Function)
			continue
		}
		fmt.Fprintf(out, "  TODO  %-14s look at %s, %s\n        %s\n", v.Checks[i].ID, todo.Function, todo.Where, todo.Question)
	}
	if len(others) > 0 {
		fmt.Fprintf(out, "  TODO  comments are left above: %s\n", strings.Join(others, ", "))
	}
}

// wrap breaks a text into lines of at most width characters.
func wrap(text string, width int) string {
	var out []rune
	line := 0
	for _, word := range strings.Fields(text) {
		if line > 0 && line+1+len([]rune(word)) > width {
			out, line = append(out, '\n'), 0
		} else if line > 0 {
			out, line = append(out, ' '), line+1
		}
		out = append(out, []rune(word)...)
		line += len([]rune(word))
	}
	return string(out)
}

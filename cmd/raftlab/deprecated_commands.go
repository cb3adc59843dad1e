package main

// This file keeps the commands of release 88035eb working, although the help does not show them.

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"raftkv/internal/bugs"
	"raftkv/internal/deprecated/days"
	"raftkv/internal/deprecated/mutants"
	"raftkv/internal/deprecated/search"
)

func newSearch() *cobra.Command {
	c := &cobra.Command{
		Use:   "search",
		Short: "Visit every state that a small cluster can reach",
		Long: `Visit every state that a small cluster can reach, whatever is lost, doubled,
late or crashed, and check Figure 3 of the paper in each. It runs the core of
this repository. Prints what was seen and whether that is all there is within
the bounds; exits 1 with the steps that lead there if a property is broken.

With --prune, messages of a term that is over for their receiver are left out.
That makes a search complete that would not end otherwise, and blind for bugs
that such messages cause; so a second search without it, cut off somewhere,
belongs to it.`,
		Args: cobra.NoArgs,
	}
	var config search.Config
	c.Flags().IntVar(&config.Nodes, "nodes", 3, "servers")
	c.Flags().Uint64Var((*uint64)(&config.Terms), "terms", 3, "no election begins beyond this term")
	c.Flags().IntVar(&config.Entries, "entries", 1, "commands in all; the leaders' empty entries come on top")
	c.Flags().IntVar(&config.Crashes, "crashes", 0, "crashes in all, each with a restart")
	c.Flags().BoolVar(&config.Prune, "prune", true, "leave out messages of a term that is over for their receiver")
	c.Flags().BoolVar(&config.Single, "single", false, "at most one entry in a message, not all that is missing")
	c.Flags().IntVar(&config.MaxStates, "max-states", 0, "give up there; 0 is 4 million, some 3 GB")
	c.Flags().IntVar(&config.MaxDepth, "max-depth", 0, "look no farther than so many steps; 0 is no bound")
	c.RunE = func(c *cobra.Command, _ []string) error {
		config.Progress = func(r search.Report) {
			fmt.Fprintf(c.ErrOrStderr(), "%d states, %d steps deep\n", r.States, r.Depth)
		}
		began := time.Now()
		r, err := search.Run(config)
		var found *search.Violation
		if err != nil && !errors.As(err, &found) {
			return err
		}
		fmt.Fprint(c.OutOrStdout(), searchReport(config, r, time.Since(began)))
		if found != nil {
			fmt.Fprintf(c.OutOrStdout(), "\n%v\n", found)
			return errFound
		}
		return nil
	}
	return c
}

func searchReport(config search.Config, r search.Report, took time.Duration) string {
	mode, end := "all messages", "cut off"
	if config.Prune {
		mode = "without messages of old terms"
	}
	if r.Complete {
		end = "complete"
	}
	return fmt.Sprintf(`nodes %d, terms %d, entries %d, crashes %d, %s: %s
%d states in %.1f s, up to %d steps deep; %d combinations of %d server states and %d messages; %d steps of the core
%d states with two leaders, %d with something applied
`, config.Nodes, config.Terms, config.Entries, config.Crashes, mode, end,
		r.States, took.Seconds(), r.Depth, r.Clusters, r.Servers, r.Messages, r.Steps, r.Deposed, r.Commits)
}

func newMutants() *cobra.Command {
	var o mutants.Options
	c := &cobra.Command{
		Use:   "mutants DIR --part PART",
		Short: "Grade a student's own tests: bugs found, and false alarms",
		Long: `Runs the tests (*_test.go) and scenarios (*.txt, also in scenarios/) in DIR
against a part with one bug after the other in it, and against correct variants
of the part. A good test fails on many of the former and on none of the latter.

It needs the go command.`,
		Args: cobra.ExactArgs(1),
	}
	c.Flags().StringVar(&o.Part, "part", "", "part1 to part5")
	c.Flags().IntVar(&o.Jobs, "jobs", runtime.NumCPU(), "how many bugs at the same time")
	c.Flags().StringSliceVar(&o.Bugs, "bug", nil, "only this bug, by its name in docs/zoo or internal/labs/PART/wrong; may be repeated")
	format := c.Flags().StringP("write-out", "w", "text", "text or json")
	c.MarkFlagRequired("part")
	c.RunE = func(c *cobra.Command, args []string) error {
		err := oneOf(*format, "text", "json")
		if err != nil {
			return err
		}
		if o.Dir, err = filepath.Abs(args[0]); err != nil {
			return err
		}
		if o.Root, err = bugs.Root("."); err != nil {
			return err
		}
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		result, err := mutants.Run(ctx, o)
		if err != nil {
			return err
		}
		if *format == "json" {
			return result.WriteJSON(c.OutOrStdout())
		}
		result.WriteText(c.OutOrStdout())
		return nil
	}
	return c
}

func newDays() *cobra.Command {
	return &cobra.Command{
		Use:   "days",
		Short: "Play three days of sessions that are kept for one",
		Long: `Play three days of a cluster of three in a second: clients write and ask again,
within a day and after it, with an issued id, a chosen one and an
Idempotency-Key, while leaders crash, servers begin with a snapshot, all are off
for hours and a clock goes back. Prints what each was told and the state of each
server; exits 1 if an answer is another than docs/sessions.md has it, or if two
servers are in different states. It is always the same play.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return days.Play(c.OutOrStdout()) },
	}
}

package main

// This file keeps the commands of release 88035eb working, although the help does not show them.

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"raftkv/internal/bugs"
	"raftkv/internal/deprecated/days"
	"raftkv/internal/deprecated/mutants"
	"raftkv/internal/deprecated/search"
	"raftkv/internal/userfile"
)

func newSearch() *cobra.Command {
	c := &cobra.Command{
		Use:   "search",
		Short: "Visit every state that a small cluster can reach",
		Long: `Run this repository's Raft core through every combination of crashes and lost, duplicated or delayed
messages, checking the properties from the paper's Figure 3 in each state. The output says what was
visited and whether the search was exhaustive within its bounds. If a property is violated, the
command prints the steps that led there and exits with status 1.

--prune skips messages from terms older than the receiver's. This lets an otherwise endless search
finish, but hides the bugs that such messages cause, so also run a bounded search without it.`,
		Args: cobra.NoArgs,
	}
	var config search.Config
	c.Flags().IntVar(&config.Nodes, "nodes", 3, "servers")
	c.Flags().Uint64Var((*uint64)(&config.Terms), "terms", 3, "highest term in which an election can start")
	c.Flags().IntVar(&config.Entries, "entries", 1, "total number of commands, not counting the leaders' empty entries")
	c.Flags().IntVar(&config.Crashes, "crashes", 0, "total number of crashes, each followed by a restart")
	c.Flags().BoolVar(&config.Prune, "prune", true, "skip messages from terms older than the receiver's")
	c.Flags().BoolVar(&config.Single, "single", false, "send at most one entry per message, instead of all the missing ones")
	c.Flags().IntVar(&config.MaxStates, "max-states", 0, "stop after this many states; 0 means 4 million, which takes about 3 GB")
	c.Flags().IntVar(&config.MaxDepth, "max-depth", 0, "maximum search depth in steps; 0 means no limit")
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
		Long: `Run the tests (*_test.go) and scenarios (*.txt, also in scenarios/) in DIR against a part with each
bug planted in turn, and against correct variants of the part. A good test fails on many of the
former and on none of the latter.

It needs the go command.`,
		Args: cobra.ExactArgs(1),
	}
	c.Flags().StringVar(&o.Part, "part", "", "the `PART`, part1 to part5")
	c.Flags().IntVar(&o.Jobs, "jobs", runtime.NumCPU(), "how many bugs to run in parallel")
	c.Flags().StringSliceVar(&o.Bugs, "bug", nil, "run only the bug with this `NAME` in docs/zoo or internal/labs/PART/wrong; may be repeated")
	format := c.Flags().StringP("write-out", "w", "text", "text or json")
	c.MarkFlagRequired("part")
	c.RunE = func(c *cobra.Command, args []string) error {
		err := oneOf(*format, "text", "json")
		if err != nil {
			return err
		}
		if o.Dir, err = userfile.Abs(args[0]); err != nil {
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
		Short: "Simulate three days of sessions with a retention of one day",
		Long: `Simulate three days in a three-server cluster, in about a second. Clients write and retry, both
within a day and later, using an issued ID, a chosen ID and an Idempotency-Key. Meanwhile leaders
crash, servers restart from snapshots, the whole cluster is down for hours and a clock jumps back.
The command prints each response and each server's state. It exits with status 1 if a response
contradicts docs/sessions.md or two servers' states differ. Every run is identical.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return days.Play(c.OutOrStdout()) },
	}
}

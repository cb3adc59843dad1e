package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/internal/anyraft"
	"raftkv/internal/shrink"
	"raftkv/internal/sim"
)

func newShrink() *cobra.Command {
	c := &cobra.Command{
		Use:   "shrink",
		Short: "Reduce a failing seed to a few faults and calls",
		Long: `Run a failing seed repeatedly, with fewer and fewer faults and client calls, as
long as it fails in the same way. shrink prints the faults and calls that are
left, and writes them to a file. To repeat that run, use: raftlab replay
--decisions FILE

If Raft itself has broken a rule, shrink also writes the failure as a short
story. To play it, use: raftlab scenario run FILE`,
		Example: `  raftlab shrink --seed 17`,
		Args:    cobra.NoArgs,
	}
	seed := c.Flags().Uint64("seed", 1, "a seed that fails")
	runs := c.Flags().Int("runs", 2000, "stop after this many runs")
	out := c.Flags().StringP("out", "o", "", "the `FILE` for the reduced run (default seed-N.json; the story goes to seed-N.txt)")
	profile := profileFlag(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		p, err := profile()
		if err != nil {
			return err
		}
		if *runs < 1 {
			return fmt.Errorf("--runs must be at least 1")
		}
		if *out == "" {
			*out = fmt.Sprintf("seed-%d.json", *seed)
		}
		return shrinkSeed(c.OutOrStdout(), c.ErrOrStderr(), sim.Config{Profile: p}, *seed, *runs, *out)
	}
	return c
}

func shrinkSeed(w, progress io.Writer, config sim.Config, seed uint64, runs int, out string) error {
	began, printed := time.Now(), time.Now()
	r, err := shrink.Shrink(config, seed, shrink.Options{Runs: runs, Progress: func(runs int, r *sim.Report) {
		if now := time.Now(); now.Sub(printed) >= 2*time.Second {
			printed = now
			faults, calls := sim.Count(r.Decisions)
			fmt.Fprintf(progress, "%d runs: %d faults, %d calls\n", runs, faults, calls)
		}
	}})
	if err != nil {
		return err
	}
	faultsBefore, callsBefore := sim.Count(r.From.Decisions)
	faults, calls := sim.Count(r.Small.List)
	// The text of a broken invariant already begins with the invariant's name.
	fmt.Fprintf(w, "%s: %s\n", r.Small.Fails, strings.TrimPrefix(r.To.Failure.Text, r.Small.Fails+": "))
	fmt.Fprintf(w, "faults %d → %d, calls %d → %d, events %d → %d, in %d runs and %.1f s\n",
		faultsBefore, faults, callsBefore, calls, r.From.Steps, r.To.Steps, r.Runs, time.Since(began).Seconds())
	for _, d := range r.Small.List {
		fmt.Fprintf(w, "  %s\n", d)
	}
	if err := writeFile(out, r.Small.Write); err != nil {
		return err
	}
	fmt.Fprintf(w, "replay: go run ./cmd/raftlab replay --decisions %s\n", anyraft.Quote(out))
	return tell(w, config, &r.Small, strings.TrimSuffix(out, filepath.Ext(out))+".txt")
}

// tell writes the story, if the failure can be told as one.
func tell(w io.Writer, config sim.Config, d *sim.Decisions, out string) error {
	text, err := shrink.Story(config, d)
	if err != nil {
		fmt.Fprintf(w, "no story: %v\n", err)
		return nil
	}
	err = writeFile(out, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
	if err == nil {
		fmt.Fprintf(w, "story: go run ./cmd/raftlab scenario run %s\n%s", anyraft.Quote(out), text)
	}
	return err
}

// writeFile writes a file. It returns an error if the file is not complete.
func writeFile(name string, write func(io.Writer) error) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	if err := write(f); err != nil {
		f.Close()
		return fmt.Errorf("%s: %w", name, err)
	}
	return f.Close()
}

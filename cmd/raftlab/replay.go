package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"raftkv/internal/sim"
	"raftkv/internal/trace"
	"raftkv/internal/userfile"
)

func newReplay() *cobra.Command {
	c := &cobra.Command{
		Use:   "replay",
		Short: "Run one seed and show every step",
		Long: `Each server has a column with its role (F follower, P pre-candidate, C
candidate, L leader, x down), its term, the end of its log and its commit index.
The rest of a line says what happened, what changed, and what the server must
do. Lines with · show clients, lost messages and faults. The same seed always
prints the same lines. For -w json, internal/trace/lines.go describes the
fields.

The exit status is 1 if the run fails. To see a seed in a browser, use:
raftlab explore replay=17`,
		Example: `  raftlab replay --seed 4 --tail 20
  raftlab replay --seed 17 --profile elections -w json
  raftlab replay --decisions seed-1.json`,
		Args: cobra.NoArgs,
	}
	var r replay
	c.Flags().Uint64Var(&r.seed, "seed", 1, "the seed")
	c.Flags().StringVar(&r.decisions, "decisions", "", "replay the run that raftlab shrink wrote to this `FILE`")
	c.Flags().IntVar(&r.tail, "tail", 0, "print only the last `N` lines; 0 prints all")
	c.Flags().StringVarP(&r.format, "write-out", "w", "text", "the output `FORMAT`: text, or json for one object per line")
	profile := profileFlag(c)
	c.MarkFlagsMutuallyExclusive("seed", "decisions")
	c.MarkFlagsMutuallyExclusive("profile", "decisions")
	c.RunE = func(c *cobra.Command, _ []string) (err error) {
		if r.profile, err = profile(); err != nil {
			return err
		}
		out := bufio.NewWriter(c.OutOrStdout())
		defer out.Flush()
		return r.show(out)
	}
	return c
}

// replay are the flags of one call.
type replay struct {
	seed      uint64
	profile   sim.Profile
	decisions string
	tail      int
	format    string
}

func (r *replay) show(out io.Writer) error {
	var form func(trace.Line) []string
	switch r.format {
	case "text":
		form = trace.NewColumns().Line
	case "json":
		form = jsonLine
	default:
		return fmt.Errorf("unknown output format %q; use text or json", r.format)
	}
	printed := func(s string) { fmt.Fprintln(out, s) }
	if r.tail > 0 {
		var last []string
		defer func() {
			for _, line := range last {
				fmt.Fprintln(out, line)
			}
		}()
		printed = func(s string) { last = append(last[max(0, len(last)-r.tail+1):], s) }
	}
	config, seed := sim.Config{Profile: r.profile}, r.seed
	if r.decisions != "" {
		d, err := readDecisions(r.decisions)
		if err != nil {
			return err
		}
		config.Only, seed = d, d.Seed
		config.Profile, _ = sim.ProfileNamed(d.Profile) // ReadDecisions has checked the name
	}
	config.Trace = func(line trace.Line) {
		for _, s := range form(line) {
			printed(s)
		}
	}
	if sim.RunSeed(config, seed).Failure != nil {
		return errFound
	}
	return nil
}

func readDecisions(name string) (*sim.Decisions, error) {
	text, err := userfile.ReadText(name)
	if err != nil {
		return nil, err
	}
	d, err := sim.ReadDecisions(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return d, nil
}

func jsonLine(line trace.Line) []string {
	b, err := trace.Marshal(line)
	if err != nil {
		panic(err) // every line can be written as JSON
	}
	return []string{string(b)}
}

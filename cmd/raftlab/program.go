package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/internal/anyraft"
	"raftkv/internal/labs/judge"
	"raftkv/rafttest"
)

func newTest() *cobra.Command {
	c := &cobra.Command{
		Use:   "test DIR | test -- PROGRAM [ARGUMENT]…",
		Short: "Test your own Raft",
		Long: `Run clusters of your Raft in virtual time.

DIR has a Raft in Go, in the style of MIT's lab (6.824, 6.5840) or of Eli Bendersky's posts.
If DIR also has the key/value service of that course, its histories are checked, too.
It needs no adapter, and none of its files changes. docs/own-raft.md says more.

For any other language, each server is a process of PROGRAM. It reads events from its standard
input and writes answers to its standard output, as lines of JSON. docs/protocol describes them.`,
		Example: "  raftlab test ~/6.5840\n  raftlab test -- python3 docs/protocol/raft.py",
		Args:    cobra.MinimumNArgs(1),
	}
	only := c.Flags().String("only", "", "run this check and those that it needs")
	seeds := c.Flags().Int("seeds", 0, "use the seeds 1 to this number (default: a few)")
	seed := c.Flags().Uint64("seed", 0, "use this seed only")
	trace := c.Flags().Bool("trace", false, "with --only: print every step of the run")
	var folder folderTest
	c.Flags().StringVar(&folder.Log, "log", "", "with DIR: the field that has the log, such as state.entries")
	c.Flags().StringVar(&folder.Vote, "vote", "", "with DIR: the field that has the vote")
	c.Flags().BoolVar(&folder.late, "late", false, "with DIR: a key/value service must also pass the stories with late requests")
	c.Flags().StringVar(&folder.traces, "out", "", "with DIR: write the runs that fail to this folder (default: a temporary one)")
	c.RunE = func(c *cobra.Command, program []string) error {
		out := c.OutOrStdout()
		if *seeds < 0 {
			return fmt.Errorf("--seeds is %d; use a number above 0", *seeds)
		}
		if len(program) == 1 && c.ArgsLenAtDash() < 0 {
			if info, err := os.Stat(program[0]); err == nil && info.IsDir() {
				folder.dir, folder.out, folder.Only, folder.Trace, folder.Seeds = program[0], out, *only, *trace, anyraft.Seeds(*seeds)
				if *seed != 0 {
					folder.Seeds = slices.Repeat([]uint64{*seed}, tries)
				}
				return folder.run(c.Context())
			}
			if _, err := exec.LookPath(program[0]); err != nil {
				return fmt.Errorf("%s is no folder and no program; name the folder of your Raft", program[0])
			}
		}
		i := slices.IndexFunc(judge.AnyChecks, func(c judge.Check) bool { return c.ID == *only })
		switch {
		case i < 0 && (*only != "" || *trace):
			return fmt.Errorf("there is no check %q; raftlab test without --only lists them", *only)
		case *trace:
			return judge.Show(program, judge.Any, judge.AnyChecks[i], max(*seed, 1), out)
		}
		o := judge.Options{Only: *only}
		for n := range uint64(*seeds) {
			o.Seeds = append(o.Seeds, n+1)
		}
		if *seed != 0 {
			o.Seeds = []uint64{*seed}
		}
		var found error
		o.Report = func(r judge.Result) {
			r.Replay = fmt.Sprintf("raftlab test --only %s --seed %d --trace -- %s", r.ID, r.Seed, strings.Join(rafttest.Map(program, anyraft.Quote), " "))
			r.Hint = ""
			if r.ID == "alone" && r.Status == judge.Fail {
				fmt.Fprintf(out, "  %-5s %-14s %s\n        replay  %s\n", anyraft.Remark, r.ID, clusterOfOne, r.Replay)
				return
			}
			printResult(out, r)
			if r.Status != judge.OK {
				found = errNotAll
			}
		}
		if _, err := judge.Run(c.Context(), program, judge.Any, judge.AnyChecks, o); err != nil {
			return err
		}
		return found
	}
	return c
}

// printResult prints the result of a check.
func printResult(w io.Writer, r judge.Result) {
	points := map[judge.Status]string{judge.OK: fmt.Sprintf("%5d", r.Points), judge.Wait: r.Property, judge.Fail: fmt.Sprintf(" 0/%d", r.Max)}[r.Status]
	if r.Max == 0 && r.Status != judge.Wait {
		points = ""
	}
	sign := map[judge.Status]string{judge.OK: "ok", judge.Wait: "wait", judge.Fail: "FAIL"}[r.Status]
	fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("  %-5s %-14s %-62s %s", sign, r.ID, r.Title, points), " "))
	if r.Status != judge.Fail {
		return
	}
	for _, line := range []string{r.Property, "first wrong event  " + r.Event, "replay  " + r.Replay, "explore " + r.Explore, "hint    " + r.Hint} {
		if !strings.HasSuffix(line, " ") {
			fmt.Fprintf(w, "        %s\n", line)
		}
	}
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvclient/load"
)

func benchCommand() *cobra.Command {
	var f clientFlags
	var w load.Workload
	var reads, html string
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure the throughput and latency of a cluster",
		Long: `Bench sends calls to a cluster and reports throughput and latency. The "longest
gap" is the longest time without a successful call, for example while the leader
changes. -w table shows a row per second. The keys that bench writes,
bench000000000 and so on, stay in the store.`,
		Example: examples("raftkv bench --calls 200 --clients 4", "raftkv bench --writes 0.1 --reads lease --duration 30s"),
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			w.CallTimeout, w.Consistency = f.timeout, api.Consistency(reads)
			if !cmd.Flags().Changed("duration") && w.Calls > 0 {
				w.Duration = 0
			}
			if err := f.withinLimits(cmd, func(l api.Limits) error { return checkValueBytes(w.ValueBytes, l) }); err != nil {
				return f.explain(cmd, err)
			}
			return call(&f, cmd, action{inSteps: true}, func(ctx context.Context, _ *kvclient.KVClient) (run benchRun, err error) {
				w.Endpoints = f.list() // call can have left a foreign server out
				if w.Options, err = f.options(io.Discard); err != nil {
					return run, err
				}
				// After a signal the workload waits for the calls that have begun.
				run, err = untilSignal(ctx, 2*time.Second, func() (run benchRun, _ error) {
					run.report, run.lost = w.Run(ctx)
					return run, nil
				})
				if err != nil {
					return run, unknown("interrupted with calls in flight; they may still be applied")
				}
				if run.lost != nil && run.report.Calls == nil {
					return run, refused("%v", run.lost)
				}
				return run, nil
			}, func(_ io.Writer, run benchRun) error { return f.endBench(cmd, run, html) })
		},
	}
	f.addTo(cmd)
	flags := cmd.Flags()
	flags.IntVar(&w.Clients, "clients", 64, "number of clients; each has its own session and makes one call at a time")
	flags.BoolVar(&w.Shared, "shared-client", false,
		"use one client for all calls, which sends writes in batches")
	flags.DurationVar(&w.Duration, "duration", 10*time.Second, "how long to keep starting calls")
	flags.IntVar(&w.Calls, "calls", 0, "stop after this many calls; 0 means no limit")
	flags.Float64Var(&w.Rate, "rate", 0,
		"start this many calls per second, even if earlier ones have not finished; latency is measured from the scheduled start; "+
			"0 means as fast as possible")
	flags.Float64Var(&w.Writes, "writes", 1, "fraction of calls that are puts, from 0 to 1; the rest are gets")
	flags.IntVar(&w.Batch, "batch", 1, "puts per call; the report counts each put")
	flags.StringVar(&reads, "reads", "linearizable",
		"consistency `level` of the gets: linearizable, lease, log or stale")
	flags.IntVar(&w.ValueBytes, "value-bytes", 100, "size of each value")
	flags.IntVar(&w.Keys, "keys", 10_000, "number of keys")
	flags.StringVar((*string)(&w.Distribution), "distribution", "uniform",
		"`kind` of key distribution: uniform, zipf or sequential")
	flags.Uint64Var(&w.Seed, "seed", 1, "random seed for choosing keys")
	flags.BoolVar(&w.Check, "check", false,
		"append unique tokens to keys that begin with check-, and read them at the end; "+
			"the exit code is 5 if a token is missing, duplicated or unreadable")
	flags.StringVar(&html, "html", "", "also write the report as an HTML page to this `file`")
	return cmd
}

func checkValueBytes(n int, l api.Limits) error {
	if n > l.ValueBytes {
		return tooLarge("--value-bytes is %d, and the limit for a value is %d", n, l.ValueBytes)
	}
	return nil
}

func firstError(r load.Report) string {
	for _, o := range load.Outcomes {
		if err := r.Errors[o]; err != nil {
			return oneLine(err.Error())
		}
	}
	return "no call finished in time"
}

// benchRun is a workload that has ended.
type benchRun struct {
	report load.Report
	lost   error // of --check, or why the run has ended early
}

// endBench prints the report and writes the page. What the store did counts more for the exit code
// than an error of these two.
func (f *clientFlags) endBench(cmd *cobra.Command, run benchRun, html string) error {
	err := f.printBench(cmd, run.report)
	if html != "" {
		if pageErr := writeBenchPage(html, run.report); pageErr != nil {
			err = refused("cannot write the HTML report: %v", pageErr)
		}
	}
	switch {
	case errors.Is(run.lost, kvclient.ErrOtherCluster):
		return unknown("stopped halfway: %s; %s", reason(run.lost), otherClusterAdvice)
	case errors.Is(run.lost, context.Canceled):
		return unknown("interrupted before the check was complete")
	case errors.Is(run.lost, load.ErrNotChecked) && run.report.Calls[load.Applied] > 0:
		return unknown("%v; no fault was found up to that point; run it again when `raftkv status` shows a leader", run.lost)
	case run.lost != nil && !errors.Is(run.lost, load.ErrNotChecked):
		return unknown("the store's contents do not match the acknowledged writes: %v", run.lost)
	case run.report.Calls[load.Applied] == 0 && run.report.Calls[load.Unknown] > 0:
		return unknown("no call to %s succeeded, but some may have been applied: %s", f.endpoints, firstError(run.report))
	case run.report.Calls[load.Applied] == 0:
		return unavailable("no call succeeded at %s: %s", f.endpoints, firstError(run.report))
	}
	return err
}

func writeBenchPage(name string, report load.Report) error {
	file, err := createFile(name)
	if errors.Is(err, errNotPlain) { // such as /dev/stdout
		device, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(report.WriteHTML(device, "raftkv bench"), device.Close())
	}
	if err != nil {
		return err
	}
	defer file.discard()
	file.Chmod(0o644) // some file systems have no modes
	if err := report.WriteHTML(file, "raftkv bench"); err != nil {
		return err
	}
	return file.publish()
}

// benchResult is how a report looks in JSON.
type benchResult struct {
	CallsPerSecond   float64
	Applied          int
	NotApplied       int
	Unknown          int
	Seconds          float64
	P50Micros        int64
	P99Micros        int64
	P999Micros       int64
	LongestMicros    int64
	LongestGapMicros int64
	AppliedPerSecond []int
}

func (f *clientFlags) printBench(cmd *cobra.Command, r load.Report) error {
	out := cmd.OutOrStdout()
	if f.format == formatSimple {
		_, err := fmt.Fprint(out, r)
		return err
	}
	result := benchResult{
		CallsPerSecond:   r.Throughput(),
		Applied:          r.Calls[load.Applied],
		NotApplied:       r.Calls[load.NotApplied],
		Unknown:          r.Calls[load.Unknown],
		Seconds:          r.Elapsed.Seconds(),
		P50Micros:        load.Percentile(r.Latencies, 50).Microseconds(),
		P99Micros:        load.Percentile(r.Latencies, 99).Microseconds(),
		P999Micros:       load.Percentile(r.Latencies, 99.9).Microseconds(),
		LongestMicros:    load.Percentile(r.Latencies, 100).Microseconds(),
		LongestGapMicros: r.LongestGap.Microseconds(),
	}
	for _, s := range r.Timeline {
		result.AppliedPerSecond = append(result.AppliedPerSecond, s.Applied)
	}
	if f.format == formatJSON {
		return printJSON(out, result)
	}
	rows := [][]any{{"SECOND", "APPLIED", "FAILED", "P50", "P99", "LONGEST"}}
	for i, s := range r.Timeline {
		rows = append(rows, []any{i, s.Applied, s.Failed, load.Round(s.P50), load.Round(s.P99), load.Round(s.Max)})
	}
	return printTable(out, rows...)
}

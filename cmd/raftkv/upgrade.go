package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

func upgradeCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Switch on the new format, after all servers have the new program",
		Long: `Upgrade switches the cluster to the newest format, if all members can read it. Transactions,
add, lifetimes and locks need it. Afterwards no server can go back to an older program.
A new cluster needs no upgrade. Repeating the command does no harm.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			a := repeatable("the cluster was not upgraded", "whether the cluster was upgraded")
			a.refusal = func(status *kvclient.StatusError) *failure {
				switch status.Status {
				case api.StatusNotUpgraded:
					return refused("%s: %s", a.failed, status.Message)
				case api.StatusNotFound:
					return refused("%s: a server has an older program; replace it on all servers first", a.failed)
				default:
					return nil
				}
			}
			return call(&f, cmd, a, func(ctx context.Context, client *kvclient.KVClient) (int, error) {
				return client.Upgrade(ctx)
			}, f.printFormat)
		},
	}
	f.addTo(cmd)
	return changing(cmd)
}

// repeatable returns the action of a change that can be repeated without harm.
func repeatable(failed, whether string) action {
	return action{failed: failed, unknown: func(open *kvclient.UnknownError) *failure {
		return unknown("unknown %s (%s); repeat the command", whether, reason(open.Err))
	}}
}

func (f *clientFlags) printFormat(out io.Writer, format int) error {
	switch f.format {
	case formatJSON:
		return printJSON(out, struct{ Format int }{format})
	case formatTable:
		return printTable(out, []any{"FORMAT"}, []any{format})
	}
	_, err := fmt.Fprintf(out, "OK: the cluster has format %d\n", format)
	return err
}

func sessionLimitsCommand() *cobra.Command {
	var f clientFlags
	var places uint64
	var retention time.Duration
	cmd := &cobra.Command{
		Use:   "limits [--places N] [--retention DURATION]",
		Short: "Show or raise how many Idempotency-Keys and sessions the cluster remembers, and how long",
		Long: `Limits prints the places of the session table, and how long an unused session or
Idempotency-Key stays. The flags raise these limits. They can never be lowered.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("places") && places == 0 {
				return refused("invalid --places 0; use more than the cluster has")
			}
			if cmd.Flags().Changed("retention") && retention < time.Millisecond {
				return refused("invalid --retention %v; use for example 48h", retention)
			}
			want := api.LimitsRequest{Places: places, RetentionMillis: uint64(max(retention.Milliseconds(), 0))}
			if want == (api.LimitsRequest{}) {
				return call(&f, cmd, action{failed: "cannot read the limits"}, readLimits, f.printLimits)
			}
			return call(&f, cmd, repeatable("the limits were not raised", "whether the limits were raised"),
				func(ctx context.Context, client *kvclient.KVClient) (*api.LimitsResponse, error) {
					return client.RaiseLimits(ctx, want)
				}, f.printLimits)
		},
	}
	f.addTo(cmd)
	cmd.Flags().Uint64Var(&places, "places", 0, "raise the places for each kind of client to this")
	cmd.Flags().DurationVar(&retention, "retention", 0, "keep an unused session or Idempotency-Key so long, such as 48h")
	return changing(cmd)
}

func readLimits(ctx context.Context, client *kvclient.KVClient) (*api.LimitsResponse, error) {
	r, err := client.Sessions(ctx, "", 1)
	if err != nil {
		return nil, err
	}
	return &api.LimitsResponse{Places: uint64(max(r.Places, 0)), RetentionMillis: r.RetentionMillis}, nil
}

func (f *clientFlags) printLimits(out io.Writer, r *api.LimitsResponse) error {
	retention := time.Duration(min(r.RetentionMillis, api.MaxRetentionMillis)) * time.Millisecond
	switch f.format {
	case formatJSON:
		return printJSON(out, struct{ Places, RetentionMillis uint64 }{r.Places, r.RetentionMillis})
	case formatTable:
		return printTable(out, []any{"PLACES", "RETENTION"}, []any{r.Places, retention})
	}
	_, err := fmt.Fprintf(out, "%d places for each kind of client; an unused session stays for %v\n", r.Places, retention)
	return err
}

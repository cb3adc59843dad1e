package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/store"
)

// queryAsFlags rewrites the query parameters in a server's error as the flags of session list.
var queryAsFlags = strings.NewReplacer("?kind=", "--kind", "?limit=", "--limit")

func sessionListCommand() *cobra.Command {
	var f clientFlags
	var kind string
	var limit int
	cmd := &cobra.Command{
		Use:   "list",
		Short: "Show session table usage and the largest sessions",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			a := action{failed: "cannot list the sessions"}
			a.refusal = func(status *kvclient.StatusError) *failure {
				if !isInvalid(status) {
					return nil
				}
				return refused("%s: %s", a.failed, queryAsFlags.Replace(status.Message))
			}
			return call(&f, cmd, a,
				func(ctx context.Context, client *kvclient.KVClient) (*api.SessionsResponse, error) {
					return client.Sessions(ctx, kind, limit)
				}, f.printSessions)
		},
	}
	f.addTo(cmd)
	cmd.Flags().StringVar(&kind, "kind", "",
		"list only one `kind`: issued (IDs from the store), chosen (by clients) or key (Idempotency-Keys)")
	cmd.Flags().IntVar(&limit, "limit", 20, "how many sessions to list")
	return cmd
}

func (f *clientFlags) printSessions(out io.Writer, r *api.SessionsResponse) error {
	if f.format == formatJSON {
		return printJSON(out, r)
	}
	err := printTable(out, []any{"KIND", "SESSIONS", "PLACES", "LIMIT"},
		[]any{"issued", r.Issued.Sessions, r.Issued.Places, r.Places},
		[]any{"chosen", r.Chosen.Sessions, r.Chosen.Places, r.Places},
		[]any{"key", r.Keys.Sessions, r.Keys.Places, r.Places})
	if err != nil || len(r.Sessions) == 0 {
		return err
	}
	rows := [][]any{{"SESSION", "PLACES", "RESULTS", "UNUSED"}}
	for _, s := range r.Sessions {
		name := string(s.ClientID)
		if s.IdempotencyKey != "" {
			name = fmt.Sprintf("key %q", s.IdempotencyKey)
		}
		unused := time.Duration(s.UnusedSeconds) * time.Second
		rows = append(rows, []any{name, s.Places, fmt.Sprintf("%d B", s.ResultBytes), unused})
	}
	fmt.Fprintln(out)
	return printTable(out, rows...)
}

func sessionCloseCommand() *cobra.Command {
	var f clientFlags
	var keys bool
	cmd := &cobra.Command{
		Use:   "close ID…",
		Short: "Close other clients' sessions to free slots in the session table",
		Long: `Close makes the cluster forget sessions. If the store issued the ID, the
client's next write is refused. If the client chose its own ID or used an
Idempotency-Key, a delayed duplicate of its first write would be applied again,
so close such a session only if its program has exited.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			for i, id := range args {
				args[i] = sessionAsTyped(cmd.ErrOrStderr(), id, keys)
			}
			return call(&f, cmd, action{inSteps: true}, func(ctx context.Context, client *kvclient.KVClient) (struct{}, error) {
				return struct{}{}, f.closeSessions(ctx, client, args, keys)
			}, func(out io.Writer, _ struct{}) error {
				if f.format == formatJSON {
					return printJSON(out, struct{ Outcome api.Outcome }{api.OutcomeApplied})
				}
				_, err := fmt.Fprintln(out, "OK")
				return err
			})
		},
	}
	f.addTo(cmd)
	cmd.Flags().BoolVar(&keys, "keys", false, "treat the IDs as Idempotency-Keys")
	return changing(cmd)
}

// sessionAsTyped removes from an id what a list in a file leaves around it. Otherwise the command
// would report success for a session that nobody has. An id that a client has chosen can have any
// character, so it only gets a warning.
func sessionAsTyped(stderr io.Writer, id string, isKey bool) string {
	switch {
	case isKey: // it is printable ASCII
		id = strings.Trim(id, "\t\r\n"+string(byteOrderMark))
	case store.IsIssued(api.ClientID(trimmed(id))):
		id = trimmed(id)
	}
	if id != trimmed(id) {
		warn(stderr, "the spaces or line endings around %q count as part of the id", id)
	}
	return id
}

// closeSessions closes one session after the other. The timeout is for each.
func (f *clientFlags) closeSessions(ctx context.Context, client *kvclient.KVClient, ids []string, areKeys bool) error {
	for i, id := range ids {
		stepCtx, cancel := context.WithTimeout(ctx, f.timeout)
		var err error
		if areKeys {
			err = client.ForgetKey(stepCtx, id)
		} else {
			err = client.CloseSession(stepCtx, api.ClientID(id))
		}
		cancel()
		if err != nil {
			done := fmt.Sprintf("closed %d of %s", i, counted(len(ids), "session"))
			failed := repeatable(fmt.Sprintf("%s, but not %q", done, id), fmt.Sprintf("whether %q was closed; %s before it", id, done)).failure(err)
			if i > 0 {
				failed.code = api.ExitUnknown // the other codes promise that nothing was done
			}
			return failed
		}
	}
	return nil
}

func sessionLimitsCommand() *cobra.Command {
	var f clientFlags
	var places uint64
	var retention time.Duration
	cmd := &cobra.Command{
		Use:   "limits [--places N] [--retention DURATION]",
		Short: "Show or raise the session table's capacity and retention",
		Long: `Limits prints the capacity of the session table, and how long it keeps an unused
session or Idempotency-Key. The capacity is counted in slots, which the output
calls places: a client that sends one write at a time takes one slot. The flags
raise these limits. They can never be lowered.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("places") && places == 0 {
				return refused("invalid --places 0; use a number above the current limit, which `raftkv session limits` shows")
			}
			if cmd.Flags().Changed("retention") && retention < time.Millisecond {
				return refused("invalid --retention %v; use something like 48h", retention)
			}
			want := api.LimitsRequest{Places: places, RetentionMillis: uint64(max(retention.Milliseconds(), 0))}
			if want == (api.LimitsRequest{}) {
				return call(&f, cmd, action{failed: "cannot read the limits"}, readLimits, f.printLimits)
			}
			warnOfOutputErrors(cmd)
			return call(&f, cmd, repeatable("this command did not raise the limits", "whether the limits were raised"),
				func(ctx context.Context, client *kvclient.KVClient) (*api.LimitsResponse, error) {
					return client.RaiseLimits(ctx, want)
				}, f.printLimits)
		},
	}
	f.addTo(cmd)
	cmd.Flags().Uint64Var(&places, "places", 0, "raise the capacity for each kind of client to this many places")
	cmd.Flags().DurationVar(&retention, "retention", 0, "keep an unused session or Idempotency-Key this long, such as 48h")
	return cmd
}

func readLimits(ctx context.Context, client *kvclient.KVClient) (*api.LimitsResponse, error) {
	r, err := client.Sessions(ctx, "", 1)
	if err != nil {
		return nil, err
	}
	return &api.LimitsResponse{Places: uint64(max(r.Places, 0)), RetentionMillis: r.RetentionMillis}, nil
}

func (f *clientFlags) printLimits(out io.Writer, r *api.LimitsResponse) error {
	retention := (time.Duration(min(r.RetentionMillis, api.MaxRetentionMillis)) * time.Millisecond).String()
	switch f.format {
	case formatJSON:
		return printJSON(out, struct {
			Places          uint64
			RetentionMillis uint64
		}{r.Places, r.RetentionMillis})
	case formatTable:
		return printTable(out, []any{"PLACES", "RETENTION"}, []any{r.Places, retention})
	}
	_, err := fmt.Fprintf(out, "%d places for each kind of client; an unused session stays for %s\n", r.Places, retention)
	return err
}

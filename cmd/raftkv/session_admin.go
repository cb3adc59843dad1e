package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"raftkv/api"
)

func sessionListCommand() *cobra.Command {
	var f clientFlags
	var kind string
	var limit int
	cmd := &cobra.Command{
		Use:   "list",
		Short: "Show how full the cluster's session table is, and the largest sessions",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, ctx, done, err := f.connect(cmd.Context(), cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			defer done()
			r, err := client.Sessions(ctx, kind, limit)
			if err != nil {
				return f.explain(cmd, err)
			}
			if f.format == formatJSON {
				return printJSON(cmd.OutOrStdout(), r)
			}
			out := cmd.OutOrStdout()
			err = printTable(out, []any{"KIND", "SESSIONS", "PLACES", "LIMIT"},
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
		},
	}
	f.addTo(cmd)
	cmd.Flags().StringVar(&kind, "kind", "", "list only issued or chosen ids, or keys: issued, chosen or key")
	cmd.Flags().IntVar(&limit, "limit", 20, "how many sessions to list")
	return cmd
}

func sessionCloseCommand() *cobra.Command {
	var f clientFlags
	var keys bool
	cmd := &cobra.Command{
		Use:   "close ID…",
		Short: "Close sessions of other clients, to free their places",
		Long: `Close makes the cluster forget sessions. Writes with an issued ClientID are then refused.
If the client has chosen its ClientID, or used an Idempotency-Key, a late copy of its first
write would be applied again. So close such a session only if its program has ended.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			client, ctx, done, err := f.connect(cmd.Context(), cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			defer done()
			for _, id := range args {
				if keys {
					err = client.ForgetKey(ctx, id)
				} else {
					err = client.CloseSession(ctx, api.ClientID(id))
				}
				if err != nil {
					return f.explain(cmd, err)
				}
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "OK")
			return err
		},
	}
	f.addTo(cmd)
	cmd.Flags().BoolVar(&keys, "keys", false, "the IDs are Idempotency-Keys")
	return cmd
}

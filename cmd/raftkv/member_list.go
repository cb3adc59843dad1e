package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

func memberListCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "Show the members, as the leader sees them",
		Long: `List shows the members as the leader sees them, how much of the log each member
has, and which members are unresponsive. If no majority confirms the leader,
list adds a warning ("Unconfirmed":true in JSON). If no leader answers, it shows
the newest list that any server has, and the exit code is 4.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return call(&f, cmd, memberAction, func(ctx context.Context, client *kvclient.KVClient) (*api.MembersResponse, error) {
				return f.listMembers(ctx, client)
			}, func(out io.Writer, now *api.MembersResponse) error {
				if err := f.printMembers(out, now); err != nil || !now.Unconfirmed {
					return err
				}
				if now.Leader == 0 {
					return unavailable("cannot read the members because no leader responded; the list above comes from a single " +
						"server and may be out of date; `raftkv status` shows each server's view")
				}
				_, err := fmt.Fprintf(cmd.ErrOrStderr(), "warning: no majority has confirmed that server %d is still "+
					"the leader, so the list may be out of date\n", now.Leader)
				return err
			})
		},
	}
	f.addTo(cmd)
	return cmd
}

// listMembers asks the leader. If no leader answers in half of the time, listMembers returns the
// newest configuration that any server has, as unconfirmed and without a leader.
func (f *clientFlags) listMembers(ctx context.Context, client *kvclient.KVClient) (*api.MembersResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	first, cancelFirst := context.WithTimeout(ctx, f.timeout/2)
	defer cancelFirst()
	now, err := client.Members(first)
	if err == nil {
		return now, nil
	}
	for _, v := range askCluster(ctx, client, f.list(), f.timeout/4) {
		if s := v.Status; s != nil && len(s.Members) > 0 && (now == nil || s.Configuration.Index > now.Index) {
			now = &api.MembersResponse{Configuration: s.Configuration, Members: s.Members, Unconfirmed: true}
		}
	}
	if now == nil {
		return nil, unreadableMembers(err)
	}
	return now, nil
}

func (f *clientFlags) printMembers(out io.Writer, now *api.MembersResponse) error {
	switch f.format {
	case formatJSON:
		return printJSON(out, struct {
			api.Configuration
			Leader      uint64
			Members     []api.Member
			Unconfirmed bool `json:",omitzero"`
		}{now.Configuration, now.Leader, now.Members, now.Unconfirmed})
	case formatTable:
		rows := [][]any{{"ID", "ROLE", "RAFT", "HTTP", "MATCH", "LEADER"}}
		for _, m := range now.Members {
			rows = append(rows, []any{m.ID, m.Role, m.Raft, m.HTTP, m.Match, m.ID == now.Leader})
		}
		return printTable(out, rows...)
	}
	for _, m := range now.Members {
		line := fmt.Sprintf("server %d: %s, raft %s", m.ID, m.Role, m.Raft)
		if m.HTTP != "" {
			line += ", clients " + f.scheme() + "://" + m.HTTP
		}
		switch {
		case m.ID == now.Leader && now.Unconfirmed:
			line += ", calls itself leader"
		case m.ID == now.Leader:
			line += ", leads"
		case now.Leader != 0: // only a leader knows the logs of the others
			line += ", has " + describeLog(m.Match)
		}
		if m.Snapshot.Bytes > 0 {
			line += " and " + describeSnapshot(m.Snapshot)
		}
		if m.Silent {
			line += ", does not respond"
		}
		if _, err := fmt.Fprintln(out, line); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(out, "configuration %d: %s\n", now.Index, describeConfiguration(now.Configuration))
	return err
}

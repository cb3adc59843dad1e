package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

// taken is the result of snapshot take at one endpoint.
type taken struct {
	Endpoint string
	Snapshot *api.SnapshotResponse `json:",omitzero"` // nil if none was taken
	Error    string                `json:",omitzero"`

	open    bool // the request was sent, but its answer is missing
	refused bool // the server has answered that it took none
}

func (t taken) answered() bool { return t.Snapshot != nil || t.refused }

func snapshotTakeCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:   "take",
		Short: "Make every server take a snapshot, for log compaction",
		Long: `Take asks every server in --endpoints, and every other member that they know of,
to store a snapshot. It prints a line for each. "0 bytes" means that the server
already had a snapshot of its current state. Until a server in --endpoints has
responded, take retries for --timeout.

If some servers store a snapshot, but another server refuses or does not answer
in time, the exit code is 5. An endpoint where no server is running does not
count, unless no server stores a snapshot, in which case the exit code is 4.
Members that are not in --endpoints do not change the exit code. Nor does the
failure of a removed or replaced server, unless --endpoints names only such
servers.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var views []nodeView
			return call(&f, cmd, action{eachServer: true}, func(ctx context.Context, client *kvclient.KVClient) ([]taken, error) {
				var results []taken
				results, views = f.take(ctx, cmd.ErrOrStderr(), client)
				return results, nil
			}, func(out io.Writer, results []taken) error {
				if err := f.printTaken(out, results); err != nil {
					return err
				}
				return takeFailure(withoutSupersededFailures(results[:len(f.list())], views))
			})
		},
	}
	f.addTo(cmd)
	return cmd
}

// take asks all servers for a snapshot. It retries only until one of --endpoints has answered, so that a
// server that stays down does not delay the command. Both slices begin with the servers in --endpoints.
func (f *clientFlags) take(ctx context.Context, stderr io.Writer, client *kvclient.KVClient) (results []taken, views []nodeView) {
	for _, endpoint := range f.list() {
		results = append(results, taken{Endpoint: endpoint})
	}
	named := len(results)
	ask := func(t taken) taken { return takeAt(ctx, client, t) }
	newMembers := func() (members []taken) {
		if slices.ContainsFunc(views, nodeView.answers) {
			return nil // the members are already known
		}
		views = f.findMembers(ctx, client, f.list())
		for _, line := range describeTwins(views) {
			warn(stderr, "%s", line)
		}
		for _, endpoint := range f.otherMembers(stderr, views) {
			members = append(members, taken{Endpoint: endpoint})
		}
		return members
	}
	notice := f.noticeSilence(stderr)
	for round := 1; ; round++ {
		results = atOnce(append(results, newMembers()...), ask)
		if slices.ContainsFunc(results[:named], taken.answered) {
			// The server may have become reachable just after it was asked for the members.
			return append(results, atOnce(newMembers(), ask)...), views
		}
		if !pauseAfter(ctx, round) {
			return results, views
		}
		notice(distinctErrors(results[:named]))
	}
}

// distinctErrors lists why the servers have taken no snapshot, with each reason once.
func distinctErrors(results []taken) string {
	var reasons []string
	for _, t := range results {
		if !slices.Contains(reasons, t.Error) {
			reasons = append(reasons, t.Error)
		}
	}
	return strings.Join(reasons, "; ")
}

// takeAt asks one server for a snapshot, unless it has already answered, and returns its updated result.
func takeAt(ctx context.Context, client *kvclient.KVClient, t taken) taken {
	if t.answered() {
		return t
	}
	answer, err := client.TakeSnapshot(ctx, t.Endpoint)
	if err == nil {
		return taken{Endpoint: t.Endpoint, Snapshot: answer}
	}
	t.open = t.open || errors.As(err, new(*kvclient.UnknownError)) // a later failure does not settle an earlier attempt
	t.refused = errors.As(err, new(*kvclient.StatusError))
	if t.Error == "" || ctx.Err() == nil { // an attempt that was cut short says less than the one before it
		t.Error = shortly(err)
	}
	return t
}

// otherMembers returns the addresses of the members that --endpoints does not name. Outside the servers' network,
// another cluster can answer at such an address, and is left alone.
func (f *clientFlags) otherMembers(stderr io.Writer, views []nodeView) (endpoints []string) {
	named, found := views[:len(f.list())], views[len(f.list()):]
	for _, v := range found {
		if v.answers() && !apartFromAny(v, named) {
			endpoints = append(endpoints, v.Endpoint)
		} else {
			warn(stderr, "the member at %s did not take a snapshot, because it is not responding at that address; "+
				"if it is running, give --endpoints an address that is reachable from here", v.Endpoint)
		}
	}
	return endpoints
}

// withoutSupersededFailures leaves out the failures of removed and replaced servers, unless no other result remains.
// views[i] is the status of the server that gave results[i].
func withoutSupersededFailures(results []taken, views []nodeView) (kept []taken) {
	for i, t := range results {
		if t.Snapshot != nil || !isSuperseded(views[i], views) {
			kept = append(kept, t)
		}
	}
	if len(kept) == 0 {
		return results
	}
	return kept
}

// takeFailure returns nil if every server that could be reached has a snapshot, and there is
// at least one such server. An endpoint without a server is not a failure, because the default
// endpoints also serve smaller clusters.
func takeFailure(results []taken) error {
	var took, open bool
	var missing []string
	for _, t := range results {
		took, open = took || t.Snapshot != nil, open || t.open
		if t.open || t.refused {
			missing = append(missing, t.Endpoint)
		}
	}
	switch {
	case took && len(missing) == 0:
		return nil
	case took:
		return unknown("only some servers have taken a snapshot; fix the problem reported for %s, "+
			"and repeat the command", strings.Join(missing, ", "))
	case open:
		return unknown("unknown whether a server has taken a snapshot; see `raftkv status -w table`, " +
			"or repeat the command with a longer --timeout")
	}
	return unavailable("no server has taken a snapshot; `raftkv status` shows the servers")
}

func (f *clientFlags) printTaken(out io.Writer, results []taken) error {
	switch f.format {
	case formatJSON:
		return printJSON(out, struct{ Nodes []taken }{results})
	case formatTable:
		rows := [][]any{{"ENDPOINT", "INDEX", "BYTES", "MILLIS"}}
		for _, t := range results {
			if s := t.Snapshot; s != nil {
				rows = append(rows, []any{t.Endpoint, s.Index, s.Bytes, s.Millis})
			} else {
				rows = append(rows, []any{t.Endpoint, "-", "-", t.Error})
			}
		}
		return printTable(out, rows...)
	}
	for _, t := range results {
		line := fmt.Sprintf("%s: no snapshot (%s)", t.Endpoint, t.Error)
		if s := t.Snapshot; s != nil {
			line = fmt.Sprintf("%s: snapshot of index %d, %d bytes in %d ms",
				t.Endpoint, s.Index, s.Bytes, s.Millis)
		}
		if _, err := fmt.Fprintln(out, line); err != nil {
			return err
		}
	}
	return nil
}

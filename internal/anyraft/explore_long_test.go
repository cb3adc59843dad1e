//go:build long

package anyraft

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
	"raftkv/internal/trace"
	"raftkv/raft"
)

// drawn is what the trace of a run shows at its end.
type drawn struct {
	title       string
	calls, logs []string
	lostAnswers int
	cuts        int
}

func draw(t *testing.T, o Outcome) (d drawn) {
	t.Helper()
	logs, sent := map[raft.ServerID][]string{}, map[uint64]bool{}
	lines := o.traceLines("")
	for i, line := range lines {
		switch l := line.(type) {
		case trace.Run:
			d.title = l.Title
		case trace.Call:
			d.calls = append(d.calls, l.Name+" "+l.Text)
		case trace.Answer:
			d.calls = append(d.calls, "returns "+l.Outcome)
		case trace.Send:
			sent[l.Message] = true
			if l.Client != 0 && l.To == 0 && l.Lost != "" {
				d.lostAnswers++
			}
		case trace.Arrive:
			require.True(t, sent[l.Message], "line %d", i)
		case trace.Network:
			d.cuts += len(l.Cut)
		case trace.Log:
			logs[l.Server] = logs[l.Server][:l.From-1]
			for _, e := range l.Entries {
				logs[l.Server] = append(logs[l.Server], fmt.Sprintf("%s by %s", e.Text, e.By))
			}
			step, ok := lines[i-1].(trace.Step)
			require.True(t, ok && step.Server == l.Server, "line %d must follow a step of its server", i)
			require.Len(t, logs[l.Server], int(step.Last))
		case trace.Fault:
			require.Fail(t, "a fault in the picture", l.Text)
		}
	}
	for _, log := range logs {
		d.logs = append(d.logs, strings.Join(log, ", "))
	}
	slices.SortFunc(d.logs, func(a, b string) int { return len(b) - len(a) })
	return d
}

func TestPictureOfAService(t *testing.T) {
	p := builtService(t, ours(t, "unsure bool) {", "unsure bool) { println(`sends`, r.Method)"), "kv")
	failure := func(bug, story string) (bad Outcome) {
		t.Setenv("PLANTED", bug)
		below := Outcome{Status: OK, logField: "node.log"}
		below.Found = drive.Found{Leader: true, Commands: true, Disk: true, Snapshots: true, Dummies: 1}
		require.NoError(t, p.TestService(t.Context(), Options{Only: story}, below, false, func(o Outcome) { bad = o }))
		require.Equal(t, Fail, bad.Status)
		return bad
	}

	bad := failure("no-table", "kv-lost-answer")
	require.Contains(t, strings.Join(bad.Steps(true), "\n"), "clerk A prints | sends Append")
	d := draw(t, bad)
	require.Equal(t, `A Append("x", "(a1)")`, d.calls[0])
	require.Contains(t, d.calls, `returns "`+bad.Request.Witness.Result+`"`)
	require.Positive(t, d.lostAnswers)
	require.Len(t, d.logs, 3)
	require.Regexp(t, `^x\+\(a1\) by clerk A, .*\(a3\) by clerk A, get x by clerk B, .*\(a3\) by clerk A`, d.logs[0])

	d = draw(t, failure("snapshot-without-table", "kv-snapshots"))
	require.Contains(t, d.title, "only the applied entries")
	require.Contains(t, d.logs[0], "x+(a1) by clerk A")

	require.Positive(t, draw(t, failure("matches-by-index", "kv-overwritten")).cuts)
}

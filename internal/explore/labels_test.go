package explore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
	"raftkv/raft"
	"raftkv/rafttest"
)

// TrueLabels returns every label that is true of a message, so any other label is false or unknown. sender is
// the server's state when it decided to send the message.
func TrueLabels(body raft.Body, sender page.Server, to int) (labels []string) {
	add := func(holds bool, format string, args ...any) {
		if holds {
			labels = append(labels, fmt.Sprintf(format, args...))
		}
	}
	mayEndWith := func(name string, n uint64) {
		for _, label := range labels {
			add(true, "%s%s %d", label, name, n)
		}
	}
	switch b := body.(type) {
	case raft.PreVoteArgs:
		add(true, "PreVote for term %d", b.Term+1)
	case raft.PreVoteReply:
		add(b.VoteGranted, "pre-vote granted")
		add(!b.VoteGranted && b.AskedTerm < b.Term, "pre-vote refused: stale term")
		add(!b.VoteGranted && b.AskedTerm >= b.Term && len(sender.Log) > 0, "pre-vote refused: log is behind")
	case raft.RequestVoteArgs:
		add(true, "RequestVote, term %d%s", sender.Term, when(b.Transfer, " (transfer)"))
	case raft.RequestVoteReply:
		stale, taken := b.AskedTerm < b.Term, sender.VotedFor != 0 && sender.VotedFor != to
		add(b.VoteGranted && sender.VotedFor == to, "vote granted")
		add(!b.VoteGranted && stale, "vote refused: stale term")
		add(!b.VoteGranted && !stale && taken, "vote refused: already voted")
		add(!b.VoteGranted && !stale && !taken && len(sender.Log) > 0, "vote refused: log is behind")
	case raft.AppendEntriesArgs:
		add(len(b.Entries) == 0, "heartbeat, term %d", sender.Term)
		if n := len(b.Entries); n > 0 {
			add(true, "AppendEntries: %s (%s)", span("entry", "entries", int(b.PrevLogIndex)+1, int(b.PrevLogIndex)+n), span("term", "terms", int(b.Entries[0].Term), int(b.Entries[n-1].Term)))
		}
		mayEndWith(", round", uint64(b.Round))
		mayEndWith(", PrevLogIndex", uint64(b.PrevLogIndex))
		mayEndWith(": commit index", uint64(min(b.LeaderCommit, b.PrevLogIndex)))
	case raft.AppendEntriesReply:
		add(b.Success, "success%s", when(b.MatchIndex > 0, fmt.Sprint(" up to entry ", b.MatchIndex)))
		add(!b.Success && b.AskedTerm < b.Term, "rejected: stale term")
		add(!b.Success && b.AskedTerm == b.Term, "rejected: log mismatch")
		mayEndWith(", round", uint64(b.Round))
	case raft.InstallSnapshotArgs:
		add(b.Length == 0 || b.Length == b.Snapshot.Size, "InstallSnapshot up to entry %d%s", b.Snapshot.Index, when(b.Length == 0, ", no data yet"))
		add(true, "InstallSnapshot: %d of %d bytes, offset %d", b.Length, b.Snapshot.Size, b.Offset)
		mayEndWith(", round", uint64(b.Round))
	case raft.InstallSnapshotReply:
		add(b.AskedTerm < b.Term, "rejected: stale term")
		add(b.AskedTerm == b.Term && b.MatchIndex > 0, "success up to entry %d", b.MatchIndex)
		add(b.AskedTerm == b.Term && b.MatchIndex == 0, "send from offset %d", b.NextOffset)
		mayEndWith(", round", uint64(b.Round))
	case raft.TimeoutNowArgs:
		add(true, "TimeoutNow")
		mayEndWith(", round", uint64(b.Round))
	}
	return labels
}

func span(one, many string, first, last int) string {
	if first == last {
		return fmt.Sprint(one, " ", first)
	}
	return fmt.Sprintf("%s %d to %d", many, first, last)
}

// clientLabels is TrueLabels for a request or a response.
func (v *visitor) clientLabels(m page.Message, sentIn int) []string {
	_, said, _ := strings.Cut(v.said[m.ID], ": ")
	if m.From < 0 {
		began := slices.DeleteFunc(slices.Clone(v.frames[:sentIn+1]), func(f page.Frame) bool {
			all := f.World.Clients
			return len(all) < -m.From || len(all[-m.From-1].Calls) == 0 || all[-m.From-1].Calls[0].Began != f.World.Now
		})
		return []string{said, fmt.Sprintf("%s (%s, request %d)", said, ClientName(-m.From), len(began))}
	}
	result, _, _ := strings.Cut(said, ",")
	meaning := map[rafttest.Result]string{
		rafttest.OK: "OK", rafttest.Duplicate: "duplicate: already carried out", rafttest.NotLeader: "not the leader", rafttest.FailedCommit: "outcome unknown",
	}
	return []string{strings.ReplaceAll(said, `"`, ""), meaning[rafttest.Result(result)]}
}

// checkLabels checks the label of every arrow in the picture, and returns their number.
func (v *visitor) checkLabels(t *testing.T, orders []order) (n int) {
	link := v.link()
	for _, row := range figure.Rows(v.frames, false) {
		m, sentIn := row.Message, row.SentIn
		if m != nil && m.ID == 0 { // it was lost in the step that sent it
			sentIn = row.Frame
		}
		if m == nil || strings.HasPrefix(moment{run: v.frames[:sentIn+1], orders: orders}.order(), "message double") {
			continue // no server has sent the network's copy
		}
		if n++; m.From < 0 || m.To < 0 {
			require.Contains(t, v.clientLabels(*m, sentIn), m.Text, "%s&at=%d", link, sentIn)
		} else {
			require.Contains(t, TrueLabels(v.sent[m.Fields], v.frames[sentIn].World.Servers[m.From-1], m.To), m.Text, "%s&at=%d", link, sentIn)
		}
	}
	return n
}

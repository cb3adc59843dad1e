package page

import (
	"fmt"

	"raftkv/raft"
)

// Say returns a message of package raft as a Message without its times.
func Say(m raft.Message) Message {
	said := Message{From: int(m.From), To: int(m.To), Term: int(m.Term())}
	switch b := m.Body.(type) {
	case raft.PreVoteArgs:
		said.Kind, said.Text = "prevote", fmt.Sprintf("PreVote for term %d", b.Term+1)
	case raft.PreVoteReply:
		said.Kind, said.Text = answer(b.VoteGranted, "pre-vote granted", "pre-vote refused")
		if b.VoteGranted {
			said.Kind = "would"
		} else if b.Term > b.AskedTerm {
			said.Text += ": stale term"
		}
	case raft.RequestVoteArgs:
		said.Kind, said.Text = "vote", fmt.Sprintf("RequestVote, term %d", b.Term)
		if b.Transfer {
			said.Text += " (transfer)"
		}
	case raft.RequestVoteReply:
		said.Kind, said.Text = answer(b.VoteGranted, "vote granted", "vote refused")
		if !b.VoteGranted && b.Term > b.AskedTerm {
			said.Text += ": stale term"
		}
	case raft.AppendEntriesArgs:
		said.Kind, said.Text = "beat", fmt.Sprintf("heartbeat, term %d", b.Term)
		if len(b.Entries) > 0 {
			said.Kind, said.Text = "append", "AppendEntries: "+entriesIn(b)
		}
	case raft.AppendEntriesReply:
		switch {
		case !b.Success && b.Term > b.AskedTerm:
			said.Kind, said.Text = "refuse", "rejected: stale term"
		case !b.Success:
			said.Kind, said.Text = "refuse", "rejected: log mismatch"
		case b.MatchIndex == 0: // always so in part 1, which has no log
			said.Kind, said.Text = "ack", "success"
		default:
			said.Kind, said.Text = "ack", fmt.Sprintf("success up to entry %d", b.MatchIndex)
		}
	case raft.InstallSnapshotArgs:
		said.Kind, said.Text = "snapshot", fmt.Sprintf("InstallSnapshot up to entry %d", b.Snapshot.Index)
		if b.Length == 0 {
			said.Text += ", no data yet"
		} else if b.Length < b.Snapshot.Size {
			said.Text = fmt.Sprintf("InstallSnapshot: %d of %d bytes, offset %d", b.Length, b.Snapshot.Size, b.Offset)
		}
	case raft.InstallSnapshotReply:
		said.Kind, said.Text = "ack", fmt.Sprintf("send from offset %d", b.NextOffset)
		if b.Term > b.AskedTerm {
			said.Text = "rejected: stale term"
		} else if b.MatchIndex != 0 {
			said.Text = fmt.Sprintf("success up to entry %d", b.MatchIndex)
		}
	case raft.TimeoutNowArgs:
		said.Kind, said.Text = "handover", "TimeoutNow"
	}
	return said
}

// entriesIn names the entries of a request. It gives their terms, because two logs can have different
// entries at the same index.
func entriesIn(args raft.AppendEntriesArgs) string {
	n := len(args.Entries)
	first, last := args.PrevLogIndex+1, args.PrevLogIndex+raft.Index(n)
	oldest, newest := args.Entries[0].Term, args.Entries[n-1].Term
	switch {
	case n == 1:
		return fmt.Sprintf("entry %d (term %d)", first, oldest)
	case oldest == newest:
		return fmt.Sprintf("entries %d to %d (term %d)", first, last, oldest)
	}
	return fmt.Sprintf("entries %d to %d (terms %d to %d)", first, last, oldest, newest)
}

func answer(granted bool, yes, no string) (kind, text string) {
	if granted {
		return "yes", yes
	}
	return "no", no
}

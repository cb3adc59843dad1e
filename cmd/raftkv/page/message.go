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
		said.Kind, said.Text = "prevote", "I hear no leader. Would you vote for me?"
	case raft.PreVoteReply:
		said.Kind, said.Text = answer(b.VoteGranted, "I would.", "I would not.")
		if b.VoteGranted {
			said.Kind = "would"
		}
	case raft.RequestVoteArgs:
		said.Kind, said.Text = "vote", fmt.Sprintf("Vote for me in term %d.", b.Term)
		if b.Transfer {
			said.Text += " The leader wants it."
		}
	case raft.RequestVoteReply:
		said.Kind, said.Text = answer(b.VoteGranted, fmt.Sprintf("You have my vote in term %d.", b.Term), "No.")
	case raft.AppendEntriesArgs:
		first, last := b.PrevLogIndex+1, b.PrevLogIndex+raft.Index(len(b.Entries))
		switch {
		case len(b.Entries) == 0:
			said.Kind, said.Text = "beat", fmt.Sprintf("I lead term %d.", b.Term)
		case first == last:
			said.Kind, said.Text = "append", fmt.Sprintf("Write this as entry %d.", first)
		default:
			said.Kind, said.Text = "append", fmt.Sprintf("Write these as entries %d to %d.", first, last)
		}
	case raft.AppendEntriesReply:
		said.Kind, said.Text = "ack", fmt.Sprintf("Stored up to entry %d.", b.MatchIndex)
		if b.MatchIndex == 0 { // always so in part 1, which has no log
			said.Text = "I follow you."
		}
		if !b.Success {
			said.Kind, said.Text = "refuse", "I lack what comes before."
			if b.Term > b.AskedTerm {
				said.Text = fmt.Sprintf("You no longer lead: this is term %d.", b.Term)
			}
		}
	case raft.InstallSnapshotArgs:
		said.Kind, said.Text = "snapshot", fmt.Sprintf("Take my snapshot up to entry %d.", b.Snapshot.Index)
		if b.Length == 0 {
			said.Text = fmt.Sprintf("I have a snapshot up to entry %d. What do you need?", b.Snapshot.Index)
		} else if b.Length < b.Snapshot.Size {
			said.Text = fmt.Sprintf("Take bytes %d to %d of my snapshot.", b.Offset, b.Offset+b.Length)
		}
	case raft.InstallSnapshotReply:
		said.Kind, said.Text = "ack", fmt.Sprintf("Send the snapshot from byte %d.", b.NextOffset)
		if b.MatchIndex != 0 {
			said.Text = fmt.Sprintf("Stored up to entry %d.", b.MatchIndex)
		}
	case raft.TimeoutNowArgs:
		said.Kind, said.Text = "handover", "Take over from me."
	}
	return said
}

func answer(granted bool, yes, no string) (kind, text string) {
	if granted {
		return "yes", yes
	}
	return "no", no
}

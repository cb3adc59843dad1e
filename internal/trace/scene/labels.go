package scene

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/trace"
	"raftkv/raft"
)

// Label gives each message between the servers of a scripted run a label with the fields that matter.
// The named fields always matter.
func (s *Scene) Label(named ...string) {
	if slices.ContainsFunc(s.lines, isRead) {
		named = append(slices.Clip(named), "Round")
	}
	var server trace.Step
	for i, line := range s.lines {
		switch l := line.(type) {
		case trace.Step:
			server = l
		case trace.Send:
			if body, ok := l.Body.(raft.Body); ok {
				l.Label = label(l, slices.Concat(mattering(body, server, l.To == 1), named))
				s.lines[i] = l
			}
		}
	}
}

func isRead(line trace.Line) bool {
	call, ok := line.(trace.Call)
	return ok && strings.HasPrefix(call.Text, "read ")
}

// mattering returns the names of the fields that a reader cannot guess from the state of server 1.
func mattering(body raft.Body, server trace.Step, received bool) (names []string) {
	add := func(matters bool, more ...string) {
		if matters {
			names = append(names, more...)
		}
	}
	add(raft.Message{Body: body}.Term() != server.Term, "Term")
	switch b := body.(type) {
	case raft.PreVoteArgs:
		add(b.LastLogIndex != 0 || server.Last != 0, "LastLogIndex", "LastLogTerm")
	case raft.RequestVoteArgs:
		add(true, "Term")
		add(b.LastLogIndex != 0 || server.Last != 0, "LastLogIndex", "LastLogTerm")
		add(b.Transfer, "Transfer")
	case raft.PreVoteReply:
		add(true, "VoteGranted")
		add(received && b.AskedTerm != server.Term+1, "AskedTerm")
	case raft.RequestVoteReply:
		add(true, "VoteGranted")
		add(b.AskedTerm != b.Term, "AskedTerm")
	case raft.AppendEntriesArgs:
		add(b.PrevLogIndex != 0 && (received || len(b.Entries) == 0 && b.PrevLogIndex != server.Last), "PrevLogIndex", "PrevLogTerm")
		add(b.LeaderCommit != server.Commit, "LeaderCommit")
		add(b.Round != 0, "Round")
	case raft.AppendEntriesReply:
		add(b.Success && (b.MatchIndex != 0 || server.Last != 0), "MatchIndex")
		add(!b.Success, "Success")
		add(b.ConflictIndex != 0, "ConflictIndex", "ConflictTerm")
		add(b.AskedTerm != b.Term && b.AskedTerm != 0, "AskedTerm")
		add(b.Round != 0, "Round")
	case raft.InstallSnapshotArgs:
		add(true, "LastIncludedIndex", "LastIncludedTerm")
		add(b.Round != 0, "Round")
	case raft.InstallSnapshotReply:
		add(true, "MatchIndex")
		add(b.AskedTerm != b.Term, "AskedTerm")
		add(b.Round != 0, "Round")
	}
	return names
}

// simpleField matches a number or a boolean in the text of a message.
var simpleField = regexp.MustCompile(` (\w+)=(\d+|true|false)\b`)

func label(m trace.Send, names []string) string {
	text := strings.TrimSuffix(m.Type, "Args")
	if args, ok := m.Body.(raft.AppendEntriesArgs); ok && len(args.Entries) == 1 {
		text += fmt.Sprintf(" (entry %d)", args.PrevLogIndex+1)
	} else if len(args.Entries) > 1 {
		text += fmt.Sprintf(" (entries %d to %d)", args.PrevLogIndex+1, args.PrevLogIndex+raft.Index(len(args.Entries)))
	}
	for _, field := range simpleField.FindAllStringSubmatch(m.Text, -1) {
		if slices.Contains(names, field[1]) {
			text += field[0]
		}
	}
	if m.Early {
		text += ", sent before the save"
	}
	return text
}

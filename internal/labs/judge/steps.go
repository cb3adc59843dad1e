package judge

import (
	"encoding/json"
	"fmt"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// This file describes the steps of a single server, for a failure and for the trace.

// serverState is what a check can see of a single server. It is zero before the server has started.
type serverState struct {
	rafttest.Status
	snapshot snapshotEnd
	log      []int
	voters   rafttest.Configuration
}

func (s *server) currentState() (now serverState) {
	if s.node != nil {
		now.Status, now.log, now.voters = s.node.Status(), s.log(), s.node.Configuration()
		now.snapshot.index, now.snapshot.term = s.node.Snapshot()
	}
	return now
}

// savedState is the content of a disk. It is decoded only if a failure shows it.
type savedState json.RawMessage

func (disk savedState) String() string {
	var p raft.PersistentState
	if json.Unmarshal(disk, &p) != nil {
		return "nothing on its disk"
	}
	log := logOf(rafttest.Map(p.Entries, func(e raft.LogEntry) raft.Term { return e.Term }))
	if p.Snapshot.Index > 0 {
		log = phrasef("%v, followed by %v", snapshotEnd{int(p.Snapshot.Index), int(p.Snapshot.Term)}, log)
	}
	return fmt.Sprintf("saved term %d and %v", p.CurrentTerm, log)
}

// situation describes a server's state before a step, as far as its lab has that state.
type situation struct {
	serverState
	logless bool
}

func (s situation) String() string {
	text := fmt.Sprint("server 1 is ", standing(s.Status))
	if s.State == "follower" && s.VotedFor != 0 {
		text += fmt.Sprint(" and has voted for ", who(s.VotedFor))
	}
	switch {
	case s.logless:
		return text
	case s.snapshot.index > 0:
		text += fmt.Sprintf("; it has %v, followed by %v", s.snapshot, logOf(s.log))
	default:
		text += fmt.Sprint("; its log has ", logOf(s.log))
	}
	if s.CommitIndex > 0 {
		text += fmt.Sprint("; commitIndex is ", s.CommitIndex)
	}
	return text
}

// traceStep writes what a step has changed and sent to the trace. It does not use Logf, because a recording
// has all of this already.
func (s *server) traceStep(was serverState, d did) {
	if s.t.trace == nil {
		return
	}
	show := func(format string, args ...any) { _, _ = fmt.Fprintf(s.t.trace, "    "+format+"\n", args...) }
	now := s.currentState()
	for _, m := range []*mismatch{
		s.roleIs(was.State), s.termIs(was.Term), s.voteIs(was.VotedFor), s.leaderIs(was.LeaderID), s.commitIs(was.CommitIndex),
		unless(now.snapshot == was.snapshot, "it has "+now.snapshot.String(), ""), s.logIs(was.log...),
	} {
		if m != nil {
			show("now %v", m.got)
		}
	}
	if uses := describeVoters(now.voters.Voters, now.voters.OldVoters); s.t.hasMembers && uses != describeVoters(was.voters.Voters, was.voters.OldVoters) {
		show("now it uses %s", uses)
	}
	for i, action := range []rafttest.TimerAction{d.ElectionTimer, d.HeartbeatTimer, d.ContactTimer} {
		if action != rafttest.LeaveTimer {
			show("%v", describeTimer([]string{"election", "heartbeat", "contact"}[i], action))
		}
	}
	for _, m := range d.SendAfter {
		show("it sends %s to server %d", s.t.describeMessage(1, bodyOf(m)), m.To)
	}
}

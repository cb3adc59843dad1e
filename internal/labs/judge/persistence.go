package judge

import (
	"encoding/json"
	"slices"

	"raftkv/internal/labs/raftwire"
	"raftkv/internal/parttest"
	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// The checks of part 3.

// saved returns what is on the server's disk.
func (s *server) saved() (p raft.PersistentState) {
	if s.disk.Saved != nil {
		if err := json.Unmarshal(s.disk.Saved, &p); err != nil {
			s.t.Want(false, "Storage: the state can be read", "%v", err)
		}
	}
	return p
}

// durable checks that term, vote and log of the server are on its disk.
func (s *server) durable(after string) {
	now, disk := s.node.Status(), s.saved()
	s.t.wantSafe(int(disk.CurrentTerm) == now.Term && int(disk.VotedFor) == now.VotedFor, "Durability: term and vote are on the disk (Figure 2, persistent state)",
		"after %s server 1 is in term %d and has voted for %s; its disk says term %d, %s", after, now.Term, who(now.VotedFor), disk.CurrentTerm, who(int(disk.VotedFor)))
	s.t.wantSafe(slices.Equal(s.savedLog(), s.log()), "Durability: the log is on the disk (Figure 2, persistent state)",
		"after %s server 1 has entries of terms %v; its disk has %v", after, s.log(), s.savedLog())
}

// savedLog returns the terms of the entries on the server's disk.
func (s *server) savedLog() []int {
	return rafttest.Map(s.saved().Entries, func(e raft.LogEntry) int { return int(e.Term) })
}

// durableNode is a server of a cluster that must save a change before it answers. Otherwise the cluster
// would fail only after a later crash, and at another rule.
type durableNode struct{ *program.Node }

const unsavedAnswer parttest.Harm = "Durability: answers before its disk has"

func (t *T) startNode(id uint64, peers []uint64, disk *program.Disk) (durableNode, rafttest.Effects) {
	node, effects := t.program.Start(id, peers, disk)
	return durableNode{node}, effects
}

func (n durableNode) Receive(body any) rafttest.Effects {
	before, log := n.Status(), n.Log()
	e := n.Node.Receive(body)
	if e.Save != nil || len(e.Send)+len(e.SendAfter) == 0 {
		return e
	}
	if now := n.Status(); now.Term != before.Term || now.VotedFor != before.VotedFor {
		panic(unsavedAnswer + " its term and its vote")
	}
	if !slices.EqualFunc(log, n.Log(), func(a, b rafttest.Entry) bool { return a.Term == b.Term }) {
		panic(unsavedAnswer + " its new entries")
	}
	return e
}

func changesAreSaved(t *T) {
	s := t.start(3)
	s.contactTimeout()
	s.receive(2, raft.RequestVoteArgs{Term: 3, CandidateID: 2})
	s.durable("a vote")
	s.receive(3, raft.RequestVoteReply{Term: 4, AskedTerm: 1})
	s.durable("a message of a newer term")
	s.receive(3, raft.RequestVoteArgs{Term: 4, CandidateID: 3})
	s.durable("a vote in a term that it was in already")
	s.append(2, 6, 0, 0, 0, 6, 6, 6)
	s.durable("three entries")
	s.append(2, 6, 3, 6, 0, 6)
	s.durable("one more entry in the same term")
	s.electionTimeout()
	s.durable("becoming a candidate")
	s.granted(2, s.term())
	s.durable("becoming the leader")
	s.submit("x=1")
	s.durable("taking a command")

	// Only the new entries count here, because the check of the storage finds old entries that stay on the disk.
	s = t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	s.append(3, 2, 1, 1, 0, 2, 2, 2)
	countNew := func(terms []int) int { return len(slices.DeleteFunc(terms, func(term int) bool { return term != 2 })) }
	t.wantSafe(countNew(s.savedLog()) >= countNew(s.log()), "Durability: a save begins at the first entry that has changed, also if the log has grown",
		"server 1 had entries of terms [1 1 1], and a new leader has made them %v; its disk has %v; does changedFrom return 2?", s.log(), s.savedLog())
}

// storage checks what is on the disk after changes of a part of it.
func storage(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	s.receive(3, raft.RequestVoteReply{Term: 2, AskedTerm: 1})
	s.durable("three entries and then a new term (FirstIndex 0 means that the log has not changed)")
	s.append(2, 3, 1, 1, 0, 3)
	s.durable("an entry that replaces two others (entries replace everything from FirstIndex on)")
	s.append(2, 3, 2, 3, 0, 3, 3)
	s.durable("two entries more")
	s.append(3, 4, 1, 1, 0, 1, 1, 2)
	s.durable("a new leader's entries that replace as many entries of a higher term (Figure 8)")
}

func promisesWait(t *T) {
	early := func(what string, d did) {
		for _, m := range d.early {
			t.wantSafe(false, "Durability: no promise is sent before it is on the disk (§5.1)", "%s: %s stands in Send and not in SendAfter; after a crash the server would not have what it has promised", what, rafttest.Describe(m.Body))
		}
	}
	s := t.start(3)
	s.contactTimeout()
	early("server 1 votes", s.receive(2, raft.RequestVoteArgs{Term: 3, CandidateID: 2}))
	early("server 1 confirms entries", s.append(2, 3, 0, 0, 0, 3, 3))
	early("server 1 asks for votes in a new term", s.electionTimeout())
}

// ownCopyWaits looks at the state before the disk has written. Only in a cluster of one is the
// server's own vote or copy a majority.
func ownCopyWaits(t *T) {
	s := t.start(1)
	t.wantSafe(s.electionTimeout().unsaved.State != "leader", "Durability: a candidate's own vote counts only when it is on its disk", "server 1, alone, leads before its vote is written")
	before := s.submit("x=1").unsaved.CommitIndex
	t.wantSafe(before < s.last() || s.last() == 0, "Durability: the leader's own copy counts only when it is on its disk (LEAD-4)", "entry %d is not written yet, and server 1, alone, treats it as committed", s.last())
}

// replyBeforeOwnCopy lets a follower confirm an entry that the leader has sent, but is still writing.
func replyBeforeOwnCopy(t *T) {
	t.withArgument(raftwire.SlowDisk, func() {
		s := t.start(3)
		s.elect(1)
		s.ack(2)
		if s.submit("x=1").tells(2, s.term()) {
			s.ack(2)
			t.wantSafe(s.latest.unsaved.CommitIndex < s.last(), "Durability: the leader's own copy counts only when it is on its disk (LEAD-4)",
				"entry %d is only on the disk of server 2, because server 1 has not had the event Saved yet; server 1 treats the entry as committed", s.last())
		}
	})
}

func restored(t *T) {
	s := t.restart(3, raft.PersistentState{CurrentTerm: 7, VotedFor: 2, Entries: entries(1, 4, 6)})
	now := s.node.Status()
	t.wantBoth(keepsVote(now, 7, 2), now.Term == 7, "Restart: term and vote come back", "the disk says term 7 and a vote for server 2; the server starts in term %d with a vote for %s", now.Term, who(now.VotedFor))
	t.wantSafe(slices.Equal(s.log(), []int{1, 4, 6}), "Restart: the log comes back", "the disk has entries of terms 1 4 6; the server starts with %v", s.log())
	t.wantBoth(!s.leads() && now.CommitIndex == 0, now.State == "follower", "Restart: a server begins as a follower and knows no committed entry", "the server starts as a %s with commitIndex %d; what is committed it learns from a leader", now.State, now.CommitIndex)
	s.voteFor(3, 7, 9, 6, false)
	s.append(2, 8, 3, 6, 0, 8)
	s.durable("a restart and one more entry")
}

// conflictSearch connects a leader and a follower with other entries, until their logs are
// equal. A slow search is right, too.
func conflictSearch(t *T) {
	for _, logs := range []struct{ leader, follower []raft.LogEntry }{
		{entries(1, 1, 1, 5, 5, 6), entries(1, 1, 1)},
		{entries(1, 1, 4, 4, 5, 5), entries(1, 1, 2, 3, 3)},
		{entries(1, 4, 4, 4), entries(1, 1, 1, 1, 2, 2, 2)},
		{entries(1, 1, 1, 4), nil},
		{entries(2), entries(1, 1, 1)},
	} {
		follower := t.restart(3, raft.PersistentState{CurrentTerm: 9, VotedFor: 2, Entries: logs.follower})
		leader := t.restart(3, raft.PersistentState{CurrentTerm: 9, Entries: logs.leader})
		had := follower.log()
		leader.electionTimeout()
		waiting := leader.granted(3, leader.term()).SendAfter
		for rounds := 0; len(waiting) > 0; rounds++ {
			t.Want(rounds < 50, "Liveness: after every refusal the leader tries an earlier index", "the leader has entries of terms %v, the follower had %v; after 50 messages the follower has %v", leader.log(), had, follower.log())
			var replies []rafttest.Message
			for _, m := range waiting {
				if args, ok := bodyAs[raft.AppendEntriesArgs](m); ok && m.To == 2 {
					args.LeaderID = 2 // each of the two is server 1 to itself
					replies = append(replies, follower.receive(2, args).SendAfter...)
				}
			}
			waiting = nil
			for _, m := range replies {
				if reply, ok := bodyAs[raft.AppendEntriesReply](m); ok {
					waiting = append(waiting, leader.receive(2, reply).SendAfter...)
				}
			}
		}
		t.Want(slices.Equal(leader.log(), follower.log()), "Log matching: the follower's log becomes the leader's", "the leader has entries of terms %v, the follower had %v, and when nothing more is said it has %v", leader.log(), had, follower.log())
		follower.durable("having been brought in line")
	}
}

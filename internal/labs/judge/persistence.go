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
			s.t.Want(false, "Storage: the saved state must be readable",
				s.lastStep.got("%v", err).want("a state that can be decoded"))
		}
	}
	return p
}

// durable checks that term, vote and log of the server are on its disk.
func (s *server) durable(after occasion) {
	now, disk := s.node.Status(), s.saved()
	s.t.wantSafe(int(disk.CurrentTerm) == now.Term && int(disk.VotedFor) == now.VotedFor,
		"Durability: currentTerm and votedFor must be saved whenever they change (Figure 2)",
		after.compare(
			equal("the saved term", int(disk.CurrentTerm), now.Term),
			equal("the saved vote", who(disk.VotedFor), who(now.VotedFor))))
	s.t.wantSafe(slices.Equal(s.savedLog(), s.log()), "Durability: after every change, the saved log must equal the log in memory (Figure 2)",
		after.compare(sameLog("the saved log", 0, s.savedLog(), s.log())))
}

// savedLog returns the terms of the entries on the server's disk.
func (s *server) savedLog() []int {
	return rafttest.Map(s.saved().Entries, func(e raft.LogEntry) int { return int(e.Term) })
}

// durableNode is a server of a cluster that must save a change before it answers. Otherwise the cluster
// would fail only after a later crash, and at another rule.
type durableNode struct{ *program.Node }

// unsaved is the harm of sending a message after a change that is not being saved.
func unsaved(change, state string) parttest.Harm {
	return parttest.NewHarm("Durability: a server must save its state before it sends a message that relies on it (§5.1)",
		change+" and sends a message, but saves nothing", "the same step saves "+state)
}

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
		panic(unsaved("changes its term or its vote", "currentTerm and votedFor"))
	}
	if !slices.EqualFunc(log, n.Log(), func(a, b rafttest.Entry) bool { return a.Term == b.Term }) {
		panic(unsaved("changes its log", "the new entries"))
	}
	return e
}

func changesAreSaved(t *T) {
	s := t.start(3)
	s.contactTimeout()
	s.receive(2, raft.RequestVoteArgs{Term: 3, CandidateID: 2})
	s.durable(s.lastStep)
	s.receive(3, raft.RequestVoteReply{Term: 4, AskedTerm: 1})
	s.durable(s.lastStep)
	s.receive(3, raft.RequestVoteArgs{Term: 4, CandidateID: 3})
	s.durable(s.lastStep)
	s.append(2, 6, 0, 0, 0, 6, 6, 6)
	s.durable(s.lastStep)
	s.append(2, 6, 3, 6, 0, 6)
	s.durable(s.lastStep)
	s.electionTimeout()
	s.durable(when("server 1 becomes a candidate"))
	s.granted(2, s.term())
	s.durable(when("server 1 becomes the leader"))
	s.submit("x=1")
	s.durable(s.lastStep)

	// Only the new entries count here, because the check of the storage finds old entries that stay on the disk.
	s = t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	s.append(3, 2, 1, 1, 0, 2, 2, 2)
	countNew := func(terms []int) int { return len(slices.DeleteFunc(terms, func(term int) bool { return term != 2 })) }
	t.wantSafe(countNew(s.savedLog()) >= countNew(s.log()),
		"Durability: a save must start at the first changed entry, even if the log has grown",
		s.lastStep.compare(sameLog("the saved log", 0, s.savedLog(), s.log())).
			tip("changedFrom should return 2 here"))
}

// storage checks what is on the disk after changes of a part of it.
func storage(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	s.receive(3, raft.RequestVoteReply{Term: 2, AskedTerm: 1})
	s.durable(
		given("server 1 has saved 3 entries").
			when("it saves a new term; FirstIndex is 0 because the log has not changed"))
	s.append(2, 3, 1, 1, 0, 3)
	s.durable(
		given("server 1 has saved entries of terms [1 1 1]").
			when("an entry of term 3 replaces the last two, so the save starts at FirstIndex 2"))
	s.append(2, 3, 2, 3, 0, 3, 3)
	s.durable(s.lastStep)
	s.append(3, 4, 1, 1, 0, 1, 1, 2)
	s.durable(s.lastStep)
}

const (
	savesFirst    = "Durability: a server must save its state before it sends a message that relies on it (§5.1)"
	ownCopyOnDisk = "Durability: the leader's own copy of an entry counts only once it is on disk (LEAD-4)"
)

func promisesWait(t *T) {
	early := func(what string, d did) {
		for _, m := range d.early {
			t.wantSafe(false, savesFirst,
				when("%v", what).
					got("its %v is in Send, which does not wait for the disk", typeOf(m)).
					want("the message is in SendAfter"))
		}
	}
	s := t.start(3)
	s.contactTimeout()
	early("server 1 grants a vote", s.receive(2, raft.RequestVoteArgs{Term: 3, CandidateID: 2}))
	early("server 1 accepts new entries", s.append(2, 3, 0, 0, 0, 3, 3))
	early("server 1 starts an election", s.electionTimeout())
}

// ownCopyWaits looks at the state before the disk has written. Only in a cluster of one is the
// server's own vote or copy a majority.
func ownCopyWaits(t *T) {
	s := t.start(1)
	t.wantSafe(s.electionTimeout().unsaved.State != "leader", "Durability: a candidate's own vote counts only once it is on disk",
		given("server 1 is the only server").
			when("its election timer fires").
			got("it becomes the leader before the Saved event").
			want("it remains a candidate until its vote is saved"))
	before := s.submit("x=1").unsaved.CommitIndex
	t.wantSafe(before < s.last() || s.last() == 0, ownCopyOnDisk,
		given("server 1 is the leader and the only server").
			when("it appends entry %v", s.last()).
			got("it commits the entry before the Saved event").
			want("it waits until the entry is saved"))
}

// replyBeforeOwnCopy lets a follower confirm an entry that the leader has sent, but is still writing.
func replyBeforeOwnCopy(t *T) {
	t.withArgument(raftwire.SlowDisk, func() {
		s := t.start(3)
		s.elect(1)
		s.ack(2)
		if s.submit("x=1").tells(2, s.term()) {
			s.ack(2)
			t.wantSafe(s.latest.unsaved.CommitIndex < s.last(), ownCopyOnDisk,
				given("server 1 is the leader of a cluster of 3, and is still saving entry %v", s.last()).
					when("server 2 acknowledges that entry").
					got("it commits the entry before the Saved event").
					want("it waits, because the entry is on only one disk"))
		}
	})
}

func restored(t *T) {
	starts := given("server 1's disk has term 7, a vote for server 2, and entries of terms [1 4 6]").when("it restarts")
	s := t.restart(3, raft.PersistentState{CurrentTerm: 7, VotedFor: 2, Entries: entries(1, 4, 6)})
	now := s.node.Status()
	t.wantBoth(keepsVote(now, 7, 2), now.Term == 7, "Restart: a server must restore its term and its vote",
		starts.compare(s.termIs(7), s.voteIs(2)))
	t.wantSafe(slices.Equal(s.log(), []int{1, 4, 6}), "Restart: a server must restore its log",
		starts.compare(s.logIs(1, 4, 6)))
	t.wantBoth(!s.leads() && now.CommitIndex == 0, now.State == "follower",
		"Restart: a server starts as a follower, and learns from a leader what is committed",
		starts.compare(s.roleIs("follower"), s.commitIs(0)))
	s.voteFor(3, 7, 9, 6, false)
	s.append(2, 8, 3, 6, 0, 8)
	s.durable(
		given("server 1 has restarted with entries of terms [1 4 6]").when("it appends an entry of term 8"))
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
		differ := given("the leader's log has %v, and a follower's has %v; both run your code", logOf(leader.log()), logOf(follower.log()))
		leader.electionTimeout()
		waiting := leader.granted(3, leader.term()).SendAfter
		for rounds := 0; len(waiting) > 0; rounds++ {
			t.Want(rounds < 50, "Liveness: after each refusal, the leader must try an earlier index",
				differ.when("they exchange 50 requests and replies").
					got("they are still going, and the follower has %v", logOf(follower.log())).
					want("the exchange ends with equal logs"))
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
		t.Want(slices.Equal(leader.log(), follower.log()), "Log matching: the leader must repair a follower's log",
			differ.when("the leader appends its empty entry, and they exchange messages until neither sends any").compare(sameLog("the follower's log", 0, follower.log(), leader.log())))
		follower.durable(when("the leader has repaired server 1's log"))
	}
}

package judge

import (
	"fmt"
	"reflect"
	"slices"

	"raftkv/internal/labs/raftwire"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The checks of part 6 for InstallSnapshot.

// compactedLeader returns a leader whose snapshot ends at entry 4. Its log has entry 5, and the empty
// entry that a new leader appends.
func (t *T) compactedLeader() *scriptedServer {
	s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 3, Snapshot: snapshotOf(4, 2), Entries: commands(3)})
	s.elect(1)
	return s
}

// nextUsefulRequest plays server 2, whose log ends at index last, and fires heartbeats. It returns the
// first request that gives server 2 something new. The check fails if there is none after 50 heartbeats.
func (s *scriptedServer) nextUsefulRequest(last int) raft.Body {
	cause := ""
	for range 50 {
		cause = ""
		if !slices.ContainsFunc(s.heartbeatTimeout().SendAfter, func(m rafttest.Message) bool { return m.To == 2 }) {
			continue
		}
		switch args := s.latestRequest(2).(type) {
		case raft.InstallSnapshotArgs:
			if int(args.LastIncludedIndex) > last {
				return args
			}
			s.accept(2, args)
		case raft.AppendEntriesArgs:
			switch end := int(args.PrevLogIndex) + len(args.Entries); {
			case int(args.PrevLogIndex) > last:
				cause = fmt.Sprintf("; server 1 still asks for entry %d, which server 2 refuses: is its matchIndex higher than what server 2 has confirmed?", args.PrevLogIndex)
				s.refuse(2, args, last)
				if again, ok := s.latestRequest(2).(raft.InstallSnapshotArgs); ok && int(again.LastIncludedIndex) > last {
					return again
				}
			case end > last:
				return args
			}
		}
	}
	s.t.Want(false, "Liveness: a follower that is behind gets the snapshot, also if a message was lost, and then the entries after it (SNAP-2)",
		"server 1 has a snapshot up to entry %d, and the log of server 2 ends at %d; 50 heartbeats bring server 2 nothing that it can use%s", s.covered(), last, cause)
	return nil
}

// snapshotFor is like nextUsefulRequest, but also checks that the request is an InstallSnapshot with the
// leader's snapshot.
func (s *scriptedServer) snapshotFor(last int) raft.InstallSnapshotArgs {
	want := snapshotOf(s.node.Snapshot())
	args, ok := s.nextUsefulRequest(last).(raft.InstallSnapshotArgs)
	s.t.Want(ok, "A follower gets the snapshot if its next entry is no longer in the log (SNAP-2)",
		"server 1 has a snapshot up to entry %d; the log of server 2 ends at %d, and it is sent entries", want.Index, last)
	s.t.wantBoth(args.LastIncludedIndex == want.Index && args.LastIncludedTerm == want.Term && string(args.Data) == string(want.Data), int(args.Term) == s.term(),
		"InstallSnapshot has the leader's term, and index, term and data of the snapshot (Figure 13)",
		"server 1 leads term %d, its snapshot ends at entry %d of term %d, and it sends %s", s.term(), want.Index, want.Term, rafttest.Describe(args))
	return args
}

func sendsSnapshot(t *T) {
	for _, last := range []int{0, 3} {
		s := t.compactedLeader()
		s.snapshotFor(last) // this snapshot is lost, so the leader must send it again
		s.snapshotFor(last)
	}
	t.compactedLeader().keepsNewerData()

	// The leader must not look for the follower's term in the part of the log that is gone.
	for _, compactsMeanwhile := range []bool{false, true} {
		s := t.compactedLeader()
		args, ok := s.request(2).(raft.AppendEntriesArgs)
		if compactsMeanwhile {
			s.ack(3)
			s.compact(s.last())
		}
		if ok {
			s.deliver(2, raft.AppendEntriesReply{Term: args.Term, AskedTerm: args.Term, PrevLogIndex: args.PrevLogIndex, ConflictTerm: 1, ConflictIndex: 1})
		}
		s.snapshotFor(0)
	}
}

// keepsNewerData asks a leader whose snapshot ends at entry 4 to compact up to entry 2. The leader must
// keep the newer snapshot's data, which the check can see only in the leader's next InstallSnapshot.
func (s *scriptedServer) keepsNewerData() {
	s.compact(2)
	if args, ok := s.nextUsefulRequest(0).(raft.InstallSnapshotArgs); ok {
		s.t.wantSafe(string(args.Data) == string(snapshotOf(4, 2).Data), "Log compaction: an older snapshot replaces neither the index nor the data of a newer snapshot (SNAP-5)",
			"server 1 has a snapshot up to entry 4 and is asked to compact up to entry 2; then it sends %s", rafttest.Describe(args))
	}
}

func installs(t *T) {
	s := t.startEmpty(3)
	s.electionTimeout()
	term := s.term()
	d := s.install(2, term, snapshotOf(5, 1))
	s.is("follower", "the leader of its term has sent it a snapshot (CAN-3)")
	t.Want(d.ElectionTimer == rafttest.RestartTimer && s.node.Status().LeaderID == 2, "A snapshot is a message of the leader, like AppendEntries (FOL-2)",
		"server 1 gets a snapshot from server 2; it must restart its election timer, and treat server 2 as the leader")
	s.wantLog("A follower continues from the leader's snapshot (SNAP-4)", "server 1 has no entries and gets a snapshot", 5, 1)
	s.hasApplied(5, "server 1 has installed a snapshot up to entry 5")
	s.wantStored("a snapshot of the leader")
	t.wantSafe(len(d.early) == 0, "Durability: no promise is sent before it is on the disk", "server 1 confirms a snapshot in Send and not in SendAfter; after a crash the server would not have the snapshot that it has confirmed")
	reply, _ := lastSent[raft.InstallSnapshotReply](d, 2)
	t.wantBoth(reply.MatchIndex <= 5, int(reply.Term) == term && int(reply.AskedTerm) == term && reply.MatchIndex == 5, "The reply to a snapshot has Term, AskedTerm, and the snapshot's index as MatchIndex",
		"server 1 installs a snapshot up to entry 5 in term %d, and replies %s", term, rafttest.Describe(reply))
	s.append(2, term+2, 5, 1, 6, 1)
	s.hasApplied(6, "an entry after the snapshot is committed")

	d = s.install(3, term+1, snapshotOf(9, 1))
	s.wantLog("Old leaders are refused (Figure 13, rule 1)", "the leader of a term that is over sends server 1 a snapshot", 5, 1, 1)
	reply, _ = lastSent[raft.InstallSnapshotReply](d, 3)
	t.Want(int(reply.Term) == s.term() && d.ElectionTimer != rafttest.RestartTimer && s.node.Status().LeaderID == 2,
		"An old leader gets a reply with the newer term, and changes nothing (Figure 13, rule 1)",
		"server 1 is in term %d and gets a snapshot of term %d; it must reply with its term, keep its leader, and leave its election timer", s.term(), term+1)
	t.wantSafe(reply.MatchIndex == 0 || int(reply.AskedTerm) != s.term(), "A refused snapshot is not confirmed",
		"server 1 refuses a snapshot of term %d, and replies %s", term+1, rafttest.Describe(reply))
}

func keepsOnlyWhatFollows(t *T) {
	for _, term := range []int{3, 2} { // a new leader, and the leader that has sent the entries
		s := t.startEmpty(3)
		s.append(2, 2, 0, 0, 0, 1, 1, 2, 2, 2)
		d := s.install(2, term, snapshotOf(3, 2)) // a correct server can also apply its own entries 1 to 3 instead
		t.wantSafe(s.last() == 5, "If the log has the last entry of a snapshot, the entries after it stay: the leader may have counted them (SNAP-3)",
			"server 1 has entries of terms 1 1 2 2 2 and gets a snapshot up to entry 3 of term 2; now its log ends at %d", s.last())
		reply, _ := lastSent[raft.InstallSnapshotReply](d, 2)
		t.wantSafe(term == 2 || reply.MatchIndex <= 3, knownToMatch,
			"server 1 gets a snapshot up to entry 3 from a new leader, and replies that it matches up to %d: its later entries may be from a dead leader", reply.MatchIndex)
		t.wantSafe(s.commit() <= 3, "Commit rule: a snapshot commits only what it covers", "server 1 gets a snapshot up to entry 3, and commitIndex is %d", s.commit())
		t.wantBoth(reply.MatchIndex <= 5, reply.MatchIndex == 3, onlyTheRequest, "server 1 gets a snapshot up to entry 3, and replies that it matches up to %d", reply.MatchIndex)
		s.wantStored("a snapshot that ends in the log")
		s.append(2, term, 5, 2, 5)
		s.hasApplied(5, "the leader has committed entry 5")
	}

	for _, index := range []int{3, 5, 7} {
		s := t.startEmpty(3)
		s.append(2, 1, 0, 0, 1, 1, 1, 1, 1, 1)
		s.install(3, 3, snapshotOf(index, 2))
		why := fmt.Sprintf("server 1 has five entries of term 1 and gets a snapshot up to entry %d of term 2", index)
		s.wantLog("If the log does not have the last entry of a snapshot, with its term, the follower discards the whole log (SNAP-4)", why, index, 2)
		s.hasApplied(index, why)
		s.wantStored("a snapshot that replaces the whole log")
	}
}

func olderSnapshot(t *T) {
	for _, prepare := range []func() *scriptedServer{
		func() *scriptedServer {
			s := t.startEmpty(3)
			s.install(2, 1, snapshotOf(6, 1))
			s.append(2, 1, 6, 1, 6, 1)
			return s
		},
		func() *scriptedServer { // a server without a snapshot that has already applied entry 6
			s := t.startEmpty(3)
			s.append(2, 1, 0, 0, 6, 1, 1, 1, 1, 1, 1, 1)
			return s
		},
		func() *scriptedServer {
			return t.startFromDisk(3, raft.PersistentState{CurrentTerm: 1, Snapshot: snapshotOf(6, 1), Entries: commands(1)})
		},
	} {
		var s *scriptedServer
		for _, sent := range []struct{ term, index int }{{2, 3}, {2, 6}, {1, 3}, {1, 6}} { // only the leader of term 1 is known to have entry 7
			if sent.index == 3 {
				s = prepare()
			}
			index, covered, commit := sent.index, s.covered(), s.commit()
			reply, _ := lastSent[raft.InstallSnapshotReply](s.install(2, sent.term, snapshotOf(index, 1)), 2)
			t.wantSafe(s.covered() >= covered && s.commit() >= commit && s.last() == 7, "An older snapshot does not replace a newer state (SNAP-5)",
				"server 1 has a snapshot up to entry %d, commitIndex %d and a log up to 7; a late snapshot up to entry %d makes that %d, %d and %d",
				covered, commit, index, s.covered(), s.commit(), s.last())
			said := fmt.Sprintf("server 1 has applied entry 6, has entry 7 of term 1, and gets a snapshot up to entry %d in term %d; its reply has MatchIndex %d", index, sent.term, reply.MatchIndex)
			t.wantSafe(reply.MatchIndex <= 6 || reply.MatchIndex == 7 && sent.term == 1, knownToMatch, "%s", said)
			t.Want(reply.MatchIndex <= 6, onlyTheRequest, "%s", said)
			t.Want(index <= int(reply.MatchIndex), "An old snapshot is confirmed, too; otherwise the leader sends it for ever", "%s", said)
			s.wantStored("an old snapshot")
		}
		s.append(2, 1, 7, 1, 7)
		s.hasApplied(7, "the leader has committed entry 7")
	}
}

func snapshotReply(t *T) {
	s := t.compactedLeader()
	s.accept(2, s.snapshotFor(0))
	t.wantSafe(s.commit() <= 4, "Commit rule: the reply to a snapshot confirms only the snapshot (LEAD-4)",
		"server 2 has confirmed a snapshot up to entry 4, no follower has the entries after it, and commitIndex is %d", s.commit())
	s.nextUsefulRequest(4)

	s = t.compactedLeader()
	first := s.snapshotFor(0)
	s.confirm(s.last(), 3)
	s.compact(s.last())
	s.accept(2, first) // this reply confirms only the first snapshot, not the new snapshot
	s.accept(2, s.snapshotFor(4))
	s.heartbeatTimeout()
	_, again := s.request(2).(raft.InstallSnapshotArgs)
	t.Want(!again, "Liveness: a follower can confirm a snapshot that covers the leader's whole log", "server 2 has confirmed the snapshot up to entry %d, and is sent it again", s.last())

	s.deliver(2, raft.InstallSnapshotReply{Term: first.Term + 1, AskedTerm: first.Term})
	s.is("follower", "a reply to its snapshot has a newer term (ALL-2)")
	s.accept(2, first) // a late reply must not crash the follower, which has no nextIndex

	s = t.startFromDisk(3, raft.PersistentState{CurrentTerm: first.Term, VotedFor: 1, Snapshot: snapshotOf(4, 2)})
	s.accept(2, first) // nor a server that has restarted in the term that it led
}

// oldSnapshotReply checks that a leader ignores the reply to a snapshot that it sent in an earlier term.
// It starts two identical leaders, delivers such replies to only the first, and compares their next
// requests.
func oldSnapshotReply(t *T) {
	s, twin := t.compactedLeader(), t.compactedLeader()
	twin.heartbeatTimeout()
	for _, term := range []int{3, s.term()} { // the second reply is malformed on purpose, as in majority
		s.deliver(2, raft.InstallSnapshotReply{Term: raft.Term(term), AskedTerm: 3, MatchIndex: 4})
	}
	s.heartbeatTimeout()
	t.Want(reflect.DeepEqual(s.request(2), twin.request(2)), "A leader ignores the reply to a snapshot that it sent in an earlier term (divergence D-1)",
		"server 1 leads term %d and gets a reply with AskedTerm=3; then it sends %s, and without that reply %s",
		s.term(), rafttest.Describe(s.request(2)), rafttest.Describe(twin.request(2)))
}

// lateSnapshotReply delivers the reply to a snapshot again, after a reply to later entries.
func lateSnapshotReply(t *T) {
	s := t.startFromDisk(5, raft.PersistentState{CurrentTerm: 3, Snapshot: snapshotOf(4, 2)})
	s.elect(2)
	snapshot, last := s.snapshotFor(0), s.last()
	s.accept(2, snapshot)
	s.ack(2)
	s.accept(2, snapshot)
	s.ack(3)
	t.Want(s.commit() == last, "matchIndex never decreases, not even after a late reply to a snapshot",
		"server 2 has confirmed entry %d and, in an older reply, the snapshot; server 3 has confirmed entry %d, so three of five have it, and commitIndex is %d", last, last, s.commit())
}

// sentEntriesStayAfterSnapshot checks that entries in a sent message are not overwritten after a
// compaction. That can happen if the shortened log shares its array with the message or with the
// storage.
func sentEntriesStayAfterSnapshot(t *T) {
	t.withArgument(raftwire.KeepSent, func() {
		s := t.startEmpty(3)
		s.losesSentEntries("MapStorage.Save must copy s.Entries and not keep that slice, and appendAfter must cut the log with slices.Clip", func() {
			t.explain("log.startAfter overwrites entry 1 in an array that an earlier message of server 1 shares; copy the entries that stay, as newLog does", func() { s.compact(1) })
		})
	})
}

// compactedFollower connects a leader with a follower whose replies were lost. So the leader resends
// entries that the follower has meanwhile compacted into its snapshot. The follower must still catch up.
func compactedFollower(t *T) {
	leader, follower := t.startEmpty(3), t.startEmpty(3)
	leader.elect(1)
	// The follower gets every request, because a leader need not repeat its entries with each heartbeat.
	inFlight := []any{leader.request(2)}
	leader.after = func(d did) {
		leader.observe(d)
		for _, m := range d.SendAfter {
			if m.To == 2 {
				inFlight = append(inFlight, bodyOf(m))
			}
		}
	}
	leader.submit("x=1")
	leader.submit("x=2")
	leader.ack(3)
	exchange := func(replies bool) {
		leader.heartbeatTimeout()
		requests := inFlight
		inFlight = nil
		for _, request := range requests {
			if args, ok := request.(raft.AppendEntriesArgs); ok {
				args.LeaderID = 2 // each of the two is server 1 to itself
				request = args
			}
			for _, m := range follower.deliver(2, request).SendAfter {
				if replies {
					leader.deliver(2, bodyOf(m))
				}
			}
		}
	}
	exchange(false)
	follower.compact(follower.applied)
	leader.submit("x=3")
	for range 10 {
		exchange(true)
	}
	t.Want(follower.last() == leader.last(), "Liveness: a follower accepts entries that begin in its snapshot, because those are committed (AE-2)",
		"the follower has a snapshot up to entry %d, and the leader sends from entry 1 on; after ten heartbeats the follower's log ends at %d, and the leader's at %d",
		follower.covered(), follower.last(), leader.last())
}

func catchesUpBySnapshot(t *T) {
	c := t.Cluster(3)
	slow := c.Others(c.CheckSingleLeader())[0]
	c.Crash(slow)
	for i := range 12 {
		c.Commit(fmt.Sprint("x=", i))
	}
	c.Restart(slow)
	c.WaitAllEqual()
	c.RestartAll()
	c.Commit("y=1")
	c.WaitAllEqual()
}

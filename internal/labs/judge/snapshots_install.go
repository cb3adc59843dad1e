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
				cause = fmt.Sprintf("The leader keeps sending PrevLogIndex=%d, which server 2 refuses. Is matchIndex higher than what server 2 has acknowledged?", args.PrevLogIndex)
				s.refuse(2, args, last)
				if again, ok := s.latestRequest(2).(raft.InstallSnapshotArgs); ok && int(again.LastIncludedIndex) > last {
					return again
				}
			case end > last:
				return args
			}
		}
	}
	sent := "it sends server 2 nothing"
	if request := s.latestRequest(2); request != nil {
		sent = "although server 2 keeps replying, its latest request is still " + s.t.describeMessage(1, request)
	}
	s.t.Want(false, "Liveness: a lagging follower must get the snapshot and then the later entries, even if a message is lost (SNAP-2)",
		s.withFollowerAt(last).when("the leader's heartbeat timer fires 50 times").
			got("%s", sent).
			want("a snapshot or entries that take server 2 beyond index %v", last).
			tip(cause))
	return nil
}

func (s *scriptedServer) withFollowerAt(last int) setting {
	return given("the leader has %v, and server 2's log ends at index %d", s.currentState().snapshot, last)
}

// snapshotFor is like nextUsefulRequest, but also checks that the request is an InstallSnapshot with the
// leader's snapshot.
func (s *scriptedServer) snapshotFor(last int) raft.InstallSnapshotArgs {
	want := snapshotOf(s.node.Snapshot())
	args, ok := s.nextUsefulRequest(last).(raft.InstallSnapshotArgs)
	behind := s.withFollowerAt(last).when("the leader sends server 2 its next request")
	s.t.Want(ok, "Snapshots: a follower must get the snapshot if its next entry has been compacted (SNAP-2)",
		behind.got("an AppendEntries").want("an InstallSnapshot"))
	s.t.wantBoth(args.LastIncludedIndex == want.Index && args.LastIncludedTerm == want.Term && string(args.Data) == string(want.Data), int(args.Term) == s.term(),
		"Snapshots: InstallSnapshot must carry the leader's term, and the snapshot's index, term and data (Figure 13)",
		behind.compare(carriesSnapshot(args, want), field("its InstallSnapshot", "Term", int(args.Term), s.term())))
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
		s.t.wantSafe(string(args.Data) == string(snapshotOf(4, 2).Data),
			"Log compaction: an older snapshot must not replace a newer snapshot's data (SNAP-5)",
			given("the leader has a snapshot up to entry 4, and was then asked to compact up to entry 2").
				when("it sends its snapshot to a follower").
				compare(carriesSnapshot(args, snapshotOf(4, 2))))
	}
}

func installs(t *T) {
	s := t.startEmpty(3)
	s.electionTimeout()
	term := s.term()
	d := s.install(2, term, snapshotOf(5, 1))
	s.is("follower", s.lastStep)
	t.Want(d.ElectionTimer == rafttest.RestartTimer && s.node.Status().LeaderID == 2,
		"Snapshots: InstallSnapshot counts as a message from the leader, just like AppendEntries (FOL-2)",
		s.lastStep.compare(timerAction("election", d.ElectionTimer, rafttest.RestartTimer), s.leaderIs(2)))
	s.wantLog("Snapshots: a follower must continue from the leader's snapshot (SNAP-4)", s.lastStep, 5, 1)
	s.hasApplied(5)
	s.wantStored(s.lastStep)
	t.wantSafe(len(d.early) == 0, savesFirst,
		s.lastStep.got("its reply is in Send, which does not wait for the disk").want("the reply is in SendAfter"))
	reply, _ := lastSent[raft.InstallSnapshotReply](d, 2)
	t.wantBoth(reply.MatchIndex <= 5, int(reply.Term) == term && int(reply.AskedTerm) == term && reply.MatchIndex == 5,
		"Replies: the reply to a snapshot must carry Term, AskedTerm, and the snapshot's index as MatchIndex",
		s.lastStep.compare(
			sends[raft.InstallSnapshotReply](d, 2),
			replyField("MatchIndex", reply.MatchIndex, 5),
			replyField("Term", int(reply.Term), term),
			replyField("AskedTerm", int(reply.AskedTerm), term)))
	s.append(2, term+2, 5, 1, 6, 1)
	s.hasApplied(6)

	d = s.install(3, term+1, snapshotOf(9, 1))
	s.wantLog("Old terms: a follower must refuse a snapshot from an earlier term (Figure 13, rule 1)", s.lastStep, 5, 1, 1)
	reply, _ = lastSent[raft.InstallSnapshotReply](d, 3)
	t.Want(int(reply.Term) == s.term() && d.ElectionTimer != rafttest.RestartTimer && s.node.Status().LeaderID == 2,
		"Old terms: a snapshot from a deposed leader must get a reply with the newer term, and change nothing (Figure 13, rule 1)",
		s.lastStep.compare(
			sends[raft.InstallSnapshotReply](d, 3),
			replyField("Term", int(reply.Term), s.term()),
			s.leaderIs(2),
			timerAction("election", d.ElectionTimer, rafttest.LeaveTimer)))
	t.wantSafe(reply.MatchIndex == 0 || int(reply.AskedTerm) != s.term(),
		"Replies: a follower must not acknowledge a snapshot that it refuses",
		s.lastStep.compare(replyField("MatchIndex", reply.MatchIndex, 0)))
}

func keepsOnlyWhatFollows(t *T) {
	for _, term := range []int{3, 2} { // a new leader, and the leader that has sent the entries
		s := t.startEmpty(3)
		s.append(2, 2, 0, 0, 0, 1, 1, 2, 2, 2)
		d := s.install(2, term, snapshotOf(3, 2)) // a correct server can also apply its own entries 1 to 3 instead
		t.wantSafe(s.last() == 5, "Snapshots: a follower whose log has the snapshot's last entry must keep the entries after it (SNAP-3)",
			s.lastStep.compare(equal("its last index", s.last(), 5)))
		reply, _ := lastSent[raft.InstallSnapshotReply](d, 2)
		t.wantSafe(term == 2 || reply.MatchIndex <= 3, knownToMatch,
			s.lastStep.compare(replyField("MatchIndex", reply.MatchIndex, 3)))
		t.wantSafe(s.commit() <= 3, "Commit rule: a snapshot commits only what it covers", s.lastStep.compare(s.commitIs(3)))
		t.wantBoth(reply.MatchIndex <= 5, reply.MatchIndex == 3, onlyTheRequest,
			s.lastStep.compare(sends[raft.InstallSnapshotReply](d, 2), replyField("MatchIndex", reply.MatchIndex, 3)))
		s.wantStored(s.lastStep)
		s.append(2, term, 5, 2, 5)
		s.hasApplied(5)
	}

	for _, index := range []int{3, 5, 7} {
		s := t.startEmpty(3)
		s.append(2, 1, 0, 0, 1, 1, 1, 1, 1, 1)
		s.install(3, 3, snapshotOf(index, 2))
		s.wantLog("Snapshots: unless a follower has the snapshot's last entry, with the same term, the snapshot must replace its whole log (SNAP-4)", s.lastStep, index, 2)
		s.hasApplied(index)
		s.wantStored(s.lastStep)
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
			t.wantSafe(s.covered() >= covered && s.commit() >= commit && s.last() == 7,
				"Snapshots: a delayed snapshot must not replace newer state (SNAP-5)",
				s.lastStep.compare(
					onlyIf(s.covered() < covered, equal("its snapshot's index", s.covered(), covered)),
					onlyIf(s.commit() < commit, s.commitIs(commit)),
					equal("its last index", s.last(), 7)))
			confirms := s.lastStep.compare(sends[raft.InstallSnapshotReply](s.latest, 2), replyField("MatchIndex", int(reply.MatchIndex), index))
			t.wantSafe(reply.MatchIndex <= 6 || reply.MatchIndex == 7 && sent.term == 1, knownToMatch, confirms)
			t.Want(reply.MatchIndex <= 6, onlyTheRequest, confirms)
			t.Want(index <= int(reply.MatchIndex), "Replies: even an old snapshot must be acknowledged, or the leader will resend it forever",
				confirms)
			s.wantStored(s.lastStep)
		}
		s.append(2, 1, 7, 1, 7)
		s.hasApplied(7)
	}
}

func snapshotReply(t *T) {
	s := t.compactedLeader()
	s.accept(2, s.snapshotFor(0))
	t.wantSafe(s.commit() <= 4, "Commit rule: the reply to a snapshot acknowledges only what the snapshot covers (LEAD-4)",
		s.lastStep.compare(s.notCommitted(5)))
	s.nextUsefulRequest(4)

	s = t.compactedLeader()
	first := s.snapshotFor(0)
	s.commitAndCompact(3)
	s.accept(2, first) // this reply confirms only the first snapshot, not the new snapshot
	s.accept(2, s.snapshotFor(4))
	s.heartbeatTimeout()
	_, again := s.request(2).(raft.InstallSnapshotArgs)
	t.Want(!again, "Liveness: a leader must stop sending a snapshot once it is acknowledged",
		given("server 2 has acknowledged a snapshot that covers the leader's whole log, up to entry %v", s.last()).
			when("the heartbeat timer fires").
			got("server 2 is sent the snapshot again").
			want("an AppendEntries"))

	s.deliver(2, raft.InstallSnapshotReply{Term: first.Term + 1, AskedTerm: first.Term})
	s.is("follower", s.lastStep)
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
	t.Want(reflect.DeepEqual(s.request(2), twin.request(2)),
		"Delayed replies: a leader must ignore the reply to a snapshot that it sent in an earlier term",
		given("the leader of term %v has received an InstallSnapshotReply with AskedTerm=3 and MatchIndex=4", s.term()).
			when("it sends that follower its next request").
			got("%v", t.describeMessage(1, s.request(2))).
			want("%v, as it does without that reply", t.describeMessage(1, twin.request(2))))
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
	t.Want(s.commit() == last, "Delayed replies: matchIndex must never decrease, even after a delayed reply to a snapshot",
		s.asLeader().when("server 2 acknowledges entry %d, its delayed reply to a snapshot up to entry 4 arrives, and server 3 acknowledges entry %[1]d", last).compare(s.commitIs(last)))
}

// sentEntriesStayAfterSnapshot checks that entries in a sent message are not overwritten after a
// compaction. That can happen if the shortened log shares its array with the message or with the
// storage.
func sentEntriesStayAfterSnapshot(t *T) {
	t.withArgument(raftwire.KeepSent, func() {
		s := t.startEmpty(3)
		s.losesSentEntries("MapStorage.Save must copy s.Entries, and appendAfter must truncate the log with slices.Clip", func() {
			t.explainHarm("log.startAfter overwrites entry 1 in an array that an earlier message shares. Copy the remaining entries, as newLog does", func() { s.compact(1) })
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
	t.Want(follower.last() == leader.last(),
		"Liveness: a follower must catch up even if the leader's requests begin inside its snapshot (AE-2)",
		given("a follower has a snapshot up to entry %v, but its replies were lost, so the leader sends from entry 1 on", follower.covered()).
			when("the leader appends entry %d, and the two exchange messages for ten heartbeats", leader.last()).
			compare(equal("the follower's last index", follower.last(), leader.last())))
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

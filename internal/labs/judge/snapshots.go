package judge

import (
	"encoding/json"
	"fmt"
	"slices"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The checks of part 6 for a server's own log and disk.

// snapshotOf returns the snapshot that a server without the key/value service has at this index. The state
// machine of such a server (see package rafttest/part6) only counts entries.
func snapshotOf(index, term int) raft.Snapshot {
	return raft.Snapshot{Index: raft.Index(index), Term: raft.Term(term), Data: fmt.Appendf(nil, "%d entries", index)}
}

func (s *scriptedServer) compact(index int) did {
	return s.event(fmt.Sprintf("its state machine has taken a snapshot up to entry %d", index),
		raft.Compact{Index: raft.Index(index), Data: snapshotOf(index, 0).Data})
}

// install sends the server a leader's snapshot.
func (s *scriptedServer) install(from, term int, snapshot raft.Snapshot) did {
	return s.deliver(from, s.snapshotArgs(from, term, snapshot))
}

// withVoters makes all n servers the voters of a snapshot, if the lab needs voters and the check has named none.
func (t *T) withVoters(s raft.Snapshot, n int) raft.Snapshot {
	if t.hasMembers && s.Index > 0 && len(s.Configuration.Voters) == 0 {
		for id := range raft.ServerID(n) {
			s.Configuration.Voters = append(s.Configuration.Voters, id+1)
		}
	}
	return s
}

func (s *scriptedServer) snapshotArgs(from, term int, snapshot raft.Snapshot) raft.InstallSnapshotArgs {
	snapshot = s.t.withVoters(snapshot, s.size)
	return raft.InstallSnapshotArgs{
		Term: raft.Term(term), LeaderID: raft.ServerID(from),
		LastIncludedIndex: snapshot.Index, LastIncludedTerm: snapshot.Term, Configuration: snapshot.Configuration, Data: snapshot.Data,
	}
}

// wantLog checks that the server's snapshot ends at the given index and term. The argument log lists the
// terms of the entries that must follow the snapshot. A server that has neither changed its log nor confirmed
// anything in the latest event has done no harm.
func (s *scriptedServer) wantLog(property, why string, index, term int, log ...int) {
	gotIndex, gotTerm := s.node.Snapshot()
	right := gotIndex == index && gotTerm == term && slices.Equal(s.log(), log)
	s.t.wantBoth(right || !s.logChanged && !slices.ContainsFunc(s.latest.SendAfter, isConfirmation), right, property,
		"%s; now its snapshot ends at entry %d of term %d, and entries of terms %v follow (wanted: entry %d of term %d, and %v)",
		why, gotIndex, gotTerm, s.log(), index, term, log)
}

// isConfirmation reports whether a message tells a leader that the server has entries or a snapshot.
func isConfirmation(m rafttest.Message) bool {
	entries, _ := bodyAs[raft.AppendEntriesReply](m)
	snapshot, _ := bodyAs[raft.InstallSnapshotReply](m)
	return entries.Success || snapshot.MatchIndex > 0
}

// onDisk returns what is on the server's disk.
func (s *scriptedServer) onDisk() (p raft.PersistentState) {
	if s.disk.Saved != nil {
		err := json.Unmarshal(s.disk.Saved, &p)
		s.t.Want(err == nil, "Storage: the state can be read", "%v", err)
	}
	return p
}

// wantStored checks that the server's snapshot, log, term and vote are on its disk. The argument after
// names the last event, for the failure message.
func (s *scriptedServer) wantStored(after string) {
	disk := s.onDisk()
	want := snapshotOf(s.node.Snapshot())
	terms := rafttest.Map(disk.Entries, func(e raft.LogEntry) int { return int(e.Term) })
	s.t.wantSafe(disk.Snapshot.Index == want.Index && disk.Snapshot.Term == want.Term && slices.Equal(terms, s.log()),
		"Durability: the disk has the snapshot, and exactly the entries after it",
		"after %s server 1 has a snapshot up to entry %d of term %d, then entries of terms %v; its disk has one up to entry %d of term %d, then %v",
		after, want.Index, want.Term, s.log(), disk.Snapshot.Index, disk.Snapshot.Term, terms)
	s.t.wantSafe(want.Index == 0 || string(disk.Snapshot.Data) == string(want.Data), "Durability: a snapshot is saved with its data",
		"after %s the data on the disk are %q, and not %q", after, disk.Snapshot.Data, want.Data)
	now := s.node.Status()
	s.t.wantSafe(int(disk.CurrentTerm) == now.Term && int(disk.VotedFor) == now.VotedFor, "Durability: term and vote are saved, also with a snapshot",
		"after %s server 1 is in term %d and has voted for %s; its disk has term %d and a vote for %s",
		after, now.Term, who(now.VotedFor), disk.CurrentTerm, who(int(disk.VotedFor)))
}

// hasApplied checks how far the state machine is. If it is behind the snapshot, it has lost entries for good.
func (s *scriptedServer) hasApplied(index int, why string) {
	s.t.wantBoth(s.covered() <= s.applied && s.applied <= index, s.applied == index, "What is committed reaches the state machine, as entries or as a snapshot (ALL-1)",
		"%s; the state machine has everything up to entry %d, and not %d", why, s.applied, index)
}

func compacts(t *T) {
	const property = "Log compaction: a snapshot replaces the entries up to its index, and keeps the term of the last one (SNAP-1)"
	s := t.startEmpty(3)
	s.append(2, 5, 0, 0, 4, 1, 2, 2, 3, 4, 4)
	s.compact(3)
	s.wantLog(property, "server 1 has entries of terms 1 2 2 3 4 4, has applied four, and compacts up to entry 3", 3, 2, 3, 4, 4)
	t.wantSafe(s.commit() == 4, "Committed stays committed", "server 1 had commitIndex 4 and compacts up to entry 3; now it is %d", s.commit())
	s.append(2, 5, 6, 4, 7, 5)
	s.hasApplied(7, "the leader has committed entry 7")
	s.compact(7)
	s.wantLog(property, "server 1 compacts its whole log, up to entry 7 of term 5", 7, 5)
	s.voteFor(3, 6, 9, 4, false) // an empty log still ends in term 5
	s.voteFor(3, 6, 6, 5, false) // and it still ends at index 7
	s.append(2, 6, 7, 5, 7, 6)
	s.wantLog("Log matching: the last entry of the snapshot is the entry before the log (AE-2)", "server 1 is sent an entry for right after its snapshot", 7, 5, 6)
}

func compactsOnlyForward(t *T) {
	s := t.startEmpty(3)
	s.append(2, 2, 0, 0, 4, 1, 1, 2, 2, 2, 2)
	s.compact(5)
	s.wantLog("Log compaction: a snapshot covers only entries that are applied (SNAP-1)", "server 1 has applied four of six entries and is asked to compact up to entry 5", 0, 0, 1, 1, 2, 2, 2, 2)
	s.compact(4)
	for _, index := range []int{2, 4} {
		s.compact(index)
		s.wantLog("Log compaction: an older snapshot does not replace a newer one (SNAP-5)", fmt.Sprint("server 1 has a snapshot up to entry 4 and is asked to compact up to entry ", index), 4, 2, 2, 2)
	}
}

func appendsAcrossSnapshot(t *T) {
	s := t.startEmpty(3)
	s.append(2, 2, 0, 0, 4, 1, 1, 1, 2, 2, 2)
	s.compact(4)
	s.append(2, 2, 1, 1, 1, 1, 1) // a delayed message, which the leader sent before the previous message
	s.wantLog("Committed stays committed: an old message cuts nothing off (AE-3)", "server 1 has a snapshot up to entry 4 and two entries, and is sent the entries 2 and 3 again", 4, 2, 2, 2)
	// A correct follower can refuse this request, provided that its leader then sends later entries.
	if reply, _ := lastSent[raft.AppendEntriesReply](s.append(2, 2, 2, 1, 4, 1, 2, 2, 2, 2), 2); reply.Success {
		s.wantLog("Log matching: entries that the snapshot covers are skipped, and new ones are appended (AE-4)", "server 1 has a snapshot up to entry 4 and two entries, and accepts the entries 3 to 7", 4, 2, 2, 2, 2)
	}
	for _, m := range []struct {
		prev, term int
		want       bool
	}{{4, 2, true}, {6, 2, true}, {5, 3, false}, {9, 2, false}} {
		reply, _ := lastSent[raft.AppendEntriesReply](s.append(3, 3, m.prev, m.term, 4), 3)
		t.wantBoth(m.want || !reply.Success, reply.Success || !m.want, "Log matching: from the last entry of the snapshot on, index and term must match (AE-2)",
			"server 1 has a snapshot up to entry 4 of term 2, then entries of terms %v, and is asked for entry %d of term %d; success is %t", s.log(), m.prev, m.term, reply.Success)
	}
}

// lateEntries sends messages that begin and end at each index around the end of the snapshot.
func lateEntries(t *T) {
	terms := []raft.Term{0, 1, 1, 2, 2, 3, 3} // of the leader's log, by index
	for prev := range 5 {
		s := t.startEmpty(3)
		s.replicate(2, 3, 0, 0, 4, commands(terms[1:5]...)...)
		s.compact(4)
		for last := prev; last < len(terms); last++ {
			reply, _ := lastSent[raft.AppendEntriesReply](s.replicate(2, 3, prev, int(terms[prev]), 4, commands(terms[prev+1:last+1]...)...), 2)
			if !reply.Success {
				continue // compactedFollower checks that the leader then sends later entries
			}
			why := fmt.Sprintf("server 1 has a snapshot up to entry 4, and accepts the entries after index %d, up to %d", prev, last)
			s.wantLog("Log matching: entries that the snapshot covers are skipped, and new ones are appended (AE-4)", why, 4, 2, []int{3, 3}[:max(last-4, 0)]...)
			t.wantBoth(int(reply.MatchIndex) <= max(last, 4), last <= int(reply.MatchIndex), "A reply names the last index that is known to match",
				"%s; its reply has MatchIndex %d", why, reply.MatchIndex)
		}
	}

	// When the follower computes the conflict hint of a refusal, it must not read entries that it has
	// compacted.
	s := t.startEmpty(3)
	s.append(2, 2, 0, 0, 4, 2, 2, 2, 2, 2, 2)
	s.compact(4)
	conflict, _ := lastSent[raft.AppendEntriesReply](s.append(3, 3, 6, 3, 4), 3)
	old, _ := lastSent[raft.AppendEntriesReply](s.append(2, 2, 2, 2, 2), 2)
	t.wantSafe(!conflict.Success && !old.Success, "Log matching: a wrong term and an old leader are refused, also after a snapshot (AE-1, AE-2)",
		"server 1 has a snapshot up to entry 4; to a request with a wrong term it replies %s, and to an old leader %s", rafttest.Describe(conflict), rafttest.Describe(old))
}

func snapshotStored(t *T) {
	s := t.startEmpty(3)
	s.vote(2, 1, true)
	s.append(2, 1, 0, 0, 3, 1, 1, 1, 1, 1)
	s.wantStored("five entries")
	s.compact(2)
	s.wantStored("a snapshot")
	s.append(2, 1, 5, 1, 3, 1)
	s.wantStored("a snapshot and one more entry")
	s.heartbeat(3, 2)
	s.wantStored("a new term (Snapshot.Index 0 means that the snapshot has not changed)")
	s.append(3, 2, 4, 1, 5, 2)
	s.wantStored("an entry that replaces two others (FirstIndex counts from the beginning of the whole log)")
	s.compact(5)
	s.wantStored("a second snapshot, of the whole log")
}

func startsFromSnapshot(t *T) {
	s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4, Snapshot: snapshotOf(4, 2), Entries: commands(3, 4)})
	s.wantLog("Restart: the snapshot and the log after it come back (SNAP-6)", "server 1 starts", 4, 2, 3, 4)
	t.wantSafe(s.applied == 4 && s.commit() <= 4, "Restart: the state machine gets the snapshot, and no entry after it before a leader has committed it (SNAP-6)",
		"the disk has a snapshot up to entry 4 and two entries; the state machine starts with everything up to entry %d, and commitIndex is %d", s.applied, s.commit())
	s.append(2, 4, 6, 4, 7, 4)
	s.hasApplied(7, "the leader has committed entry 7")
	s.wantStored("a restart and one more entry")

	s = t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4, Entries: commands(3, 4)})
	s.wantLog("Restart: without a snapshot, the whole log comes back", "server 1 starts", 0, 0, 3, 4)
}

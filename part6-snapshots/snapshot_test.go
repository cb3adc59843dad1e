package raft

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// entries returns empty entries with these terms.
func entries(terms ...Term) (all []LogEntry) {
	for _, term := range terms {
		all = append(all, LogEntry{Term: term})
	}
	return all
}

// newFollower returns server 2 in term 3. Its log has entries with these terms.
func newFollower(terms ...Term) *ConsensusModule {
	cm, _ := NewConsensusModule(2, []ServerID{1, 3}, PersistentState{CurrentTerm: 3, Entries: entries(terms...)})
	return cm
}

// install gives server 2 a snapshot from server 1, the leader of term 3.
func install(cm *ConsensusModule, index Index, term Term) Effects {
	return cm.Step(Message{1, 2, InstallSnapshotArgs{Term: 3, LeaderID: 1, LastIncludedIndex: index, LastIncludedTerm: term, Data: []byte("data")}})
}

// sentBy returns all the messages of a step.
func sentBy(out Effects) []Message { return slices.Concat(out.Send, out.SendAfter) }

// SNAP-3 and SNAP-4.
func TestEntriesAfterASnapshotStayOnlyIfTheTermsMatch(t *testing.T) {
	for _, test := range []struct {
		log, kept []Term
	}{
		{[]Term{1, 2, 2, 3}, []Term{2, 3}},
		{[]Term{1, 1, 1, 1}, nil},
		{[]Term{1}, nil},
	} {
		cm := newFollower(test.log...)
		out := install(cm, 2, 2)
		require.Equal(t, []Message{{2, 1, InstallSnapshotReply{Term: 3, AskedTerm: 3, MatchIndex: 2}}}, out.SendAfter)
		if test.kept != nil && !out.Save.Needed() {
			// If the terms match, a follower can also keep its whole log and apply its own entries.
			require.Equal(t, entries(test.log...), cm.log.from(1))
			require.Equal(t, []CommitEntry{{Index: 1, Term: 1}, {Index: 2, Term: 2}}, out.Commit)
			continue
		}
		require.Equal(t, Snapshot{2, 2, []byte("data")}, out.Save.Snapshot)
		require.Equal(t, Index(3), out.Save.FirstIndex)
		require.ElementsMatch(t, entries(test.kept...), out.Save.Entries)
		require.Equal(t, []CommitEntry{{2, 2, EntrySnapshot, []byte("data")}}, out.Commit)
	}
}

// SNAP-5.
func TestOlderSnapshotChangesNothing(t *testing.T) {
	cm := newFollower()
	install(cm, 5, 2)
	cm.Step(Message{1, 2, AppendEntriesArgs{Term: 3, LeaderID: 1, PrevLogIndex: 5, PrevLogTerm: 2, Entries: entries(3, 3, 3), LeaderCommit: 7}})
	before := cm.Status()
	for _, index := range []Index{3, 5, 6, 7} {
		out := install(cm, index, 3)
		require.Empty(t, out.Commit)
		// The reply confirms the snapshot, or all committed entries.
		require.Contains(t, []Index{index, 7}, sentBy(out)[0].Body.(InstallSnapshotReply).MatchIndex)
	}
	for _, index := range []Index{0, 3, 5, 8} { // its own snapshot is late, or of an entry that it has not applied
		require.Empty(t, cm.Step(Compact{Index: index}))
	}
	require.Equal(t, before, cm.Status())
}

func TestSnapshotOfAnOldLeaderIsRefused(t *testing.T) {
	cm := newFollower()
	out := cm.Step(Message{1, 2, InstallSnapshotArgs{Term: 2, LeaderID: 1, LastIncludedIndex: 5, LastIncludedTerm: 2}})
	require.Equal(t, []Message{{2, 1, InstallSnapshotReply{Term: 3, AskedTerm: 2}}}, sentBy(out))
	require.Empty(t, out.Commit)
	require.Zero(t, out.Save.Snapshot)
	require.Zero(t, out.Timers)
}

// SNAP-2. The leader compacts its log again while its snapshot is in flight.
func TestReplyCountsForTheSnapshotThatWasSent(t *testing.T) {
	cm := newFollower()
	install(cm, 5, 2)
	cm.Step(Message{1, 2, AppendEntriesArgs{Term: 3, LeaderID: 1, PrevLogIndex: 5, PrevLogTerm: 2, Entries: entries(3, 3, 3, 3), LeaderCommit: 9}})
	cm.Step(Saved{9, 3})
	follower, _ := NewConsensusModule(3, []ServerID{1, 2}, PersistentState{})
	var delayed []Message
	delaySnapshots := func(m Message) bool {
		_, isSnapshot := m.Body.(InstallSnapshotArgs)
		if isSnapshot {
			delayed = append(delayed, m)
		}
		return !isSnapshot
	}
	exchange(cm, follower, ElectionTimeout{}, 4, delaySnapshots)
	for range 10 { // a leader can try entries first
		exchange(cm, follower, HeartbeatTimeout{}, 4, delaySnapshots)
	}
	require.NotEmpty(t, delayed, "the leader must send its snapshot to a follower with an empty log")

	all := func(Message) bool { return true }
	exchange(cm, follower, Compact{Index: 9, Data: []byte("newer")}, 0, all)
	// The lab's README announces this invented reply, which belongs to an earlier term.
	cm.Step(Message{3, 2, InstallSnapshotReply{Term: cm.currentTerm, AskedTerm: 2, MatchIndex: 8}})
	exchange(follower, cm, delayed[len(delayed)-1], 1, all)
	require.LessOrEqual(t, cm.matchIndex[3], Index(5))

	// The follower therefore still gets the newer snapshot, and then the leader's own entry.
	for range 10 {
		exchange(cm, follower, HeartbeatTimeout{}, 4, all)
	}
	require.Equal(t, Snapshot{9, 3, []byte("newer")}, follower.snapshot)
	require.Equal(t, Index(10), cm.matchIndex[3])
}

// exchange gives cm an event, and delivers the resulting messages between cm and peer for which arrives
// is true. It stops after the given number of hops, so that wrong code cannot keep it running.
func exchange(cm, peer *ConsensusModule, event Event, hops int, arrives func(Message) bool) {
	out := cm.Step(event)
	if out.Save.Needed() {
		exchange(cm, peer, Saved{cm.log.lastIndex(), cm.currentTerm}, hops, arrives)
	}
	for _, m := range sentBy(out) {
		if m.To == peer.id && hops > 0 && arrives(m) {
			exchange(peer, cm, m, hops-1, arrives)
		}
	}
}

// A late message can begin or end anywhere in the part of the log that is gone.
func TestEntriesThatTheSnapshotCovers(t *testing.T) {
	terms := []Term{0, 1, 1, 2, 2, 3, 3} // of the leader's log
	for prev := range Index(5) {
		for last := prev; last <= 6; last++ {
			cm := newFollower()
			install(cm, 4, 2)
			out := cm.Step(Message{1, 2, AppendEntriesArgs{Term: 3, LeaderID: 1, PrevLogIndex: prev, PrevLogTerm: terms[prev], Entries: entries(terms[prev+1 : last+1]...)}})
			reply := sentBy(out)[0].Body.(AppendEntriesReply)
			if prev < 4 && !reply.Success { // a follower can also refuse, and let the leader retry after the snapshot
				require.Equal(t, Index(4), cm.log.lastIndex())
				continue
			}
			if prev < 4 && reply.MatchIndex == 4 && cm.log.lastIndex() == 4 {
				continue // or it can store nothing and acknowledge only its snapshot, which has the same effect
			}
			// The reply acknowledges the entries, and can acknowledge the whole snapshot too.
			require.Contains(t, []Index{last, max(last, 4)}, reply.MatchIndex)
			require.Equal(t, max(last, 4), cm.log.lastIndex())
			require.Equal(t, terms[max(last, 4)], cm.log.lastTerm())
		}
	}
}

// A server whose log is empty after its snapshot must still refuse a shorter log.
func TestVoteAfterASnapshot(t *testing.T) {
	cm, out := NewConsensusModule(2, []ServerID{1, 3}, PersistentState{CurrentTerm: 3, Snapshot: Snapshot{5, 2, []byte("data")}})
	require.Equal(t, []CommitEntry{{5, 2, EntrySnapshot, []byte("data")}}, out.Commit) // SNAP-6
	for _, last := range []Index{4, 5} {
		out = cm.Step(Message{1, 2, RequestVoteArgs{Term: 4, CandidateID: 1, LastLogIndex: last, LastLogTerm: 2}})
		require.Equal(t, last == 5, sentBy(out)[0].Body.(RequestVoteReply).VoteGranted)
	}
}

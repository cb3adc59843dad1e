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
	cm.Step(Message{1, 2, AppendEntriesArgs{Term: 3, PrevLogIndex: 5, PrevLogTerm: 2, Entries: entries(3, 3, 3), LeaderCommit: 7}})
	before := cm.Status()
	for _, index := range []Index{3, 5, 6, 7} {
		out := install(cm, index, 3)
		require.Empty(t, out.Commit)
		// The reply confirms the snapshot, or all committed entries.
		require.Contains(t, []Index{index, 7}, out.SendAfter[0].Body.(InstallSnapshotReply).MatchIndex)
	}
	for _, index := range []Index{0, 3, 5, 8} { // its own snapshot is late, or of an entry that it has not applied
		require.Empty(t, cm.Step(Compact{Index: index}))
	}
	require.Equal(t, before, cm.Status())
}

func TestSnapshotOfAnOldLeaderIsRefused(t *testing.T) {
	cm := newFollower()
	out := cm.Step(Message{1, 2, InstallSnapshotArgs{Term: 2, LastIncludedIndex: 5, LastIncludedTerm: 2}})
	require.Equal(t, Effects{SendAfter: []Message{{2, 1, InstallSnapshotReply{Term: 3, AskedTerm: 2}}}}, out)
}

// SNAP-2. The leader has compacted its log again while its snapshot was on the way.
func TestReplyCountsForTheSnapshotThatWasSent(t *testing.T) {
	cm := newFollower()
	install(cm, 9, 2)
	cm.Step(ElectionTimeout{})
	term := cm.currentTerm
	cm.Step(Saved{9, term})
	cm.Step(Message{3, 2, RequestVoteReply{Term: term, VoteGranted: true, AskedTerm: term}})
	cm.Step(Message{1, 2, InstallSnapshotReply{Term: term, AskedTerm: 3, MatchIndex: 8}}) // to an earlier leadership
	cm.Step(Message{1, 2, InstallSnapshotReply{Term: term, AskedTerm: term, MatchIndex: 5}})
	require.Equal(t, Index(5), cm.matchIndex[1])

	// So the follower still gets the newer snapshot. A leader can try entries first.
	follower, _ := NewConsensusModule(1, []ServerID{2, 3}, PersistentState{CurrentTerm: term, Snapshot: Snapshot{5, 2, []byte("old")}})
	for range 5 {
		exchange(cm, follower, HeartbeatTimeout{}, 4)
	}
	require.Equal(t, Snapshot{9, 2, []byte("data")}, follower.snapshot)
}

// exchange gives cm an event, and delivers the messages between cm and peer that follow from the
// event. It stops after the given number of hops, so that wrong code cannot keep it running.
func exchange(cm, peer *ConsensusModule, event Event, hops int) {
	out := cm.Step(event)
	for _, m := range slices.Concat(out.Send, out.SendAfter) {
		if m.To == peer.id && hops > 0 {
			exchange(peer, cm, m, hops-1)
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
			out := cm.Step(Message{1, 2, AppendEntriesArgs{Term: 3, PrevLogIndex: prev, PrevLogTerm: terms[prev], Entries: entries(terms[prev+1 : last+1]...)}})
			// The reply confirms the entries, and can confirm the whole snapshot, too.
			require.Contains(t, []Index{last, max(last, 4)}, out.SendAfter[0].Body.(AppendEntriesReply).MatchIndex)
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
		out = cm.Step(Message{1, 2, RequestVoteArgs{Term: 4, LastLogIndex: last, LastLogTerm: 2}})
		require.Equal(t, last == 5, out.SendAfter[0].Body.(RequestVoteReply).VoteGranted)
	}
}

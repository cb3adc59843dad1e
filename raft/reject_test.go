package raft

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// Server 1 follows server 2 in term 5. Its log has the terms 1, 2 and 5, and the first
// two entries are committed. What no correct server says now is dropped and reported,
// and changes nothing.
func TestNonsenseIsDropped(t *testing.T) {
	saved := PersistentState{CurrentTerm: 5, Entries: entries(1, 2, 5)}
	entries := func(change func(*AppendEntriesArgs)) Body {
		args := AppendEntriesArgs{Term: 5, LeaderID: 2, PrevLogIndex: 2, PrevLogTerm: 2, Entries: []LogEntry{{Term: 4}, {Term: 5}}, LeaderCommit: 4}
		change(&args)
		return args
	}
	part := func(change func(*InstallSnapshotArgs)) Body {
		args := InstallSnapshotArgs{Term: 5, LeaderID: 2, Offset: 7, Length: 3, Data: []byte("end"),
			Snapshot: Snapshot{Index: 20, Term: 4, Configuration: NewConfiguration(1, 2), ConfigurationIndex: 10, Size: 10}}
		change(&args)
		return args
	}
	follower := func(t *testing.T) *ConsensusModule {
		cm, _ := start(t, plain(1, 3), saved)
		stepSaved(cm, message(2, 1, AppendEntriesArgs{Term: 5, LeaderID: 2, PrevLogIndex: 3, PrevLogTerm: 5, LeaderCommit: 2}))
		return cm
	}
	for name, body := range map[string]Body{
		"good entries": entries(func(*AppendEntriesArgs) {}),
		"good part":    part(func(*InstallSnapshotArgs) {}),
		"largest jump": RequestVoteArgs{Term: 5 + maxTermJump, CandidateID: 2},
	} {
		require.Empty(t, follower(t).Step(message(2, 1, body)).Rejected, name)
	}
	for name, body := range map[string]Body{
		"jump to the last term":   AppendEntriesArgs{Term: math.MaxUint64, LeaderID: 2},
		"jump by an answer":       RequestVoteReply{Term: 6 + maxTermJump},
		"vote for another server": RequestVoteArgs{Term: 6, CandidateID: 3},
		"vote in term 0":          RequestVoteArgs{CandidateID: 2},
		"pre-vote for another":    PreVoteArgs{Term: 5, CandidateID: 3},
		"handover of another":     TimeoutNowArgs{Term: 5, LeaderID: 3},

		"entries of another leader":   entries(func(a *AppendEntriesArgs) { a.LeaderID = 3 }),
		"entries newer than leader":   entries(func(a *AppendEntriesArgs) { a.Entries[1].Term = 6 }),
		"terms that fall":             entries(func(a *AppendEntriesArgs) { a.Entries[0].Term, a.Entries[1].Term = 5, 4 }),
		"terms that fall at the seam": entries(func(a *AppendEntriesArgs) { a.PrevLogIndex, a.PrevLogTerm = 3, 5 }),
		"entry of term 0":             entries(func(a *AppendEntriesArgs) { a.PrevLogIndex, a.PrevLogTerm, a.Entries[0].Term = 0, 0, 0 }),
		"index that wraps around":     entries(func(a *AppendEntriesArgs) { a.PrevLogIndex = math.MaxUint64 }),
		"another committed entry":     entries(func(a *AppendEntriesArgs) { a.PrevLogIndex, a.PrevLogTerm = 1, 1 }),
		"another past":                entries(func(a *AppendEntriesArgs) { a.PrevLogTerm = 1 }),
		"no configuration":            entries(func(a *AppendEntriesArgs) { a.Entries[1].Kind = EntryConfiguration }),
		"configuration without voters": entries(func(a *AppendEntriesArgs) {
			a.Entries[1].Kind, a.Entries[1].Command = EntryConfiguration, Configuration{}.AppendTo(nil)
		}),

		"snapshot of another leader":        part(func(a *InstallSnapshotArgs) { a.LeaderID = 3 }),
		"snapshot newer than the leader":    part(func(a *InstallSnapshotArgs) { a.Snapshot.Term = 6 }),
		"snapshot of nothing":               part(func(a *InstallSnapshotArgs) { a.Snapshot.Index, a.Snapshot.ConfigurationIndex = 0, 0 }),
		"snapshot of term 0":                part(func(a *InstallSnapshotArgs) { a.Snapshot.Term = 0 }),
		"snapshot of everything":            part(func(a *InstallSnapshotArgs) { a.Snapshot.Index = math.MaxUint64 }),
		"snapshot without voters":           part(func(a *InstallSnapshotArgs) { a.Snapshot.Configuration = Configuration{} }),
		"configuration after the snapshot":  part(func(a *InstallSnapshotArgs) { a.Snapshot.ConfigurationIndex = 21 }),
		"part that ends after the snapshot": part(func(a *InstallSnapshotArgs) { a.Snapshot.Size = 9 }),
		"part that wraps around":            part(func(a *InstallSnapshotArgs) { a.Offset, a.Length, a.Data = 8, math.MaxUint64, nil }),
		"part that begins after the end":    part(func(a *InstallSnapshotArgs) { a.Offset, a.Length, a.Data = 11, 0, nil }),
		"part with too little data":         part(func(a *InstallSnapshotArgs) { a.Data = a.Data[:2] }),
		"question with data":                part(func(a *InstallSnapshotArgs) { a.Length = 0 }),
	} {
		t.Run(name, func(t *testing.T) {
			cm := follower(t)
			before := cm.Status()
			effects := cm.Step(message(2, 1, body))
			require.Len(t, effects.Rejected, 1)
			effects.Rejected = nil
			require.Equal(t, Effects{}, effects)
			require.Equal(t, before, cm.Status())
		})
	}
	t.Run("second leader", func(t *testing.T) {
		require.Len(t, follower(t).Step(message(3, 1, AppendEntriesArgs{Term: 5, LeaderID: 3})).Rejected, 1)
		cm := lead(t, plain(1, 3), PersistentState{})
		require.Len(t, cm.Step(message(3, 1, AppendEntriesArgs{Term: cm.currentTerm, LeaderID: 3})).Rejected, 1)
		require.Equal(t, Leader, cm.state)
	})
}

// A server that was rolled back to the time when it was the only voter leads a second history. Server 1 has
// restarted, so it knows only that entry 2 is committed: another configuration follows it.
func TestSnapshotOfAnotherHistoryIsDropped(t *testing.T) {
	alone, grown := NewConfiguration(2), NewConfiguration(1, 2, 3)
	entry := LogEntry{Term: 1, Kind: EntryConfiguration, Command: grown.AppendTo(nil)}
	saved := PersistentState{CurrentTerm: 1, Entries: []LogEntry{{Term: 1}, entry, entry}}
	for name, tc := range map[string]struct {
		snapshot Snapshot
		dropped  bool
	}{
		"lacks the committed configuration": {Snapshot{Index: 2, Term: 1, Configuration: alone, ConfigurationIndex: 1}, true},
		"lacks it, and is longer":           {Snapshot{Index: 9, Term: 5, Configuration: alone, ConfigurationIndex: 1}, true},
		"has another committed entry":       {Snapshot{Index: 1, Term: 5, Configuration: alone, ConfigurationIndex: 1}, true},

		"ends before that configuration": {Snapshot{Index: 1, Term: 1, Configuration: alone, ConfigurationIndex: 1}, false},
		"has that configuration":         {Snapshot{Index: 9, Term: 5, Configuration: grown, ConfigurationIndex: 2}, false},
		"has a later configuration":      {Snapshot{Index: 9, Term: 5, Configuration: alone, ConfigurationIndex: 3}, false},
		"release 0.5, without an index":  {Snapshot{Index: 9, Term: 5, Configuration: alone}, false},
		"release 0.5, another index":     {Snapshot{Index: 9, Term: 5, Configuration: grown, ConfigurationIndex: 1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			cm, _ := start(t, plain(1, 3), saved)
			tc.snapshot.Size = 10
			effects := cm.Step(message(2, 1, InstallSnapshotArgs{Term: 5, LeaderID: 2, Snapshot: tc.snapshot}))
			require.Equal(t, tc.dropped, len(effects.Rejected) > 0, effects.Rejected)
			require.Equal(t, tc.dropped, cm.Status().LeaderID == None)
		})
	}
}

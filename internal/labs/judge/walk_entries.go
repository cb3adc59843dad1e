package judge

import (
	"cmp"
	"slices"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// checkEntries checks that a leader's AppendEntries agrees with its log.
func (w *walk) checkEntries(m rafttest.Message, args raft.AppendEntriesArgs) {
	step := w.lastStep
	if w.before.State != "leader" && w.leads() {
		step.event = phrasef("%v, becomes the leader and sends AppendEntries", step.event)
	}
	to, prev := m.To, int(args.PrevLogIndex)
	wrong := cmp.Or(
		w.hasEntry("the PrevLogTerm that it sends", prev, args.PrevLogTerm),
		onlyIf(int(args.LeaderCommit) > w.commit(), field("its AppendEntries", "LeaderCommit", int(args.LeaderCommit), w.commit())))
	for i, e := range args.Entries {
		want := w.entries[place{prev + 1 + i, e.Term}]
		misplaced := w.hasEntry("the term of an entry that it sends", prev+1+i, e.Term)
		if wrong == nil && (misplaced != nil || !sameContent(want, e)) {
			wrong = cmp.Or(w.wrongStart(args), misplaced,
				unless(false, "it sends an entry whose content differs from its log's entry at that index", "exactly the entries that follow PrevLogIndex"))
		}
		if len(e.Command) == 0 && e.Kind != want.Kind {
			// If the entry is at the wrong place, that is the mistake, and not its kind.
			shifted := w.wrongStart(args)
			w.wantBoth(sendsItsLog, misplaced == nil, shifted == nil, step.compare(wrong, shifted))
			w.want(emptyKind, false,
				step.
					got("it sends entry %v with neither a command nor the right Kind", prev+1+i).
					want("an empty entry has the Kind EntryEmpty, and any other entry keeps its Kind"))
		}
	}
	w.wantSafe(sendsItsLog, wrong == nil, step.compare(wrong))
	// A request without entries says nothing about nextIndex, because a heartbeat may name any entry of the log.
	w.want(nextIndex, prev >= w.sureMatch[to] || len(args.Entries) == 0 || w.changes,
		step.
			got("it sends server %v PrevLogIndex=%v", to, prev).
			want("at least %v, which that server has already acknowledged", w.sureMatch[to]))
}

// wrongStart explains a request whose entries do not match the log after PrevLogIndex. It returns nil unless they
// match it somewhere else. Equal entries can match in several places, so it reports the nearest.
func (w *walk) wrongStart(args raft.AppendEntriesArgs) *mismatch {
	want := int(args.PrevLogIndex) + 1
	for distance := 1; distance <= len(w.terms); distance++ {
		for _, start := range []int{want - distance, want + distance} {
			if w.hasSlice(start, args.Entries) {
				terms := rafttest.Map(args.Entries, func(e raft.LogEntry) raft.Term { return e.Term })
				return &mismatch{
					got:  phrasef("it sends PrevLogIndex=%d with %v, matching its log from index %d", args.PrevLogIndex, logOf(terms), start),
					want: phrasef("Entries starts at index %d, right after PrevLogIndex", want),
				}
			}
		}
	}
	return nil
}

// hasSlice reports whether the server's log holds these entries from the index start on.
func (w *walk) hasSlice(start int, entries []raft.LogEntry) bool {
	if start < w.covered() {
		return false
	}
	for i, e := range entries {
		want := w.entries[place{start + i, e.Term}]
		if start+i == w.covered() { // the log begins with a placeholder, which has only a term
			want = raft.LogEntry{}
		}
		if !w.has(start+i, e.Term) || e.Kind != want.Kind || !sameContent(want, e) {
			return false
		}
	}
	return true
}

// sameContent reports whether an entry of the server has the right command and configuration.
func sameContent(want, e raft.LogEntry) bool {
	return hasCommand(want, e.Command) &&
		slices.Equal(e.Configuration.Voters, want.Configuration.Voters) && slices.Equal(e.Configuration.OldVoters, want.Configuration.OldVoters)
}

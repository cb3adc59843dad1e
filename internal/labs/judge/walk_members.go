package judge

import (
	"maps"
	"slices"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The voters of a walk, and their changes.

func numbers(ids []raft.ServerID) []int {
	return rafttest.Map(ids, func(id raft.ServerID) int { return int(id) })
}

func ids(servers map[int]bool) []int { return slices.Sorted(maps.Keys(servers)) }

func describeConfiguration(c raft.Configuration) string { return describeVoters(c.Voters, c.OldVoters) }

// configurationIn returns the latest configuration in a log, and the index of its entry.
func (w *walk) configurationIn(log []raft.Term) (raft.Configuration, int) {
	for i := len(log) - 1; w.changes && i > 0; i-- {
		if e := w.entries[place{i, log[i]}]; e.Kind == raft.EntryConfiguration {
			return e.Configuration, i
		}
	}
	return w.founders, 0
}

func (w *walk) configuration() (raft.Configuration, int) { return w.configurationIn(w.terms) }

// electorate tells a student among which servers a majority is counted.
func (w *walk) electorate() phrase {
	if c, _ := w.configuration(); w.t.hasMembers {
		return phrasef("a cluster with %s", describeConfiguration(c))
	}
	return phrasef("a cluster of %d", w.size)
}

func hasVoter(c raft.Configuration, id int) bool {
	return slices.Contains(c.Voters, raft.ServerID(id)) || slices.Contains(c.OldVoters, raft.ServerID(id))
}

func (w *walk) isVoter(id int) bool {
	c, _ := w.configuration()
	return hasVoter(c, id)
}

// isRemoved reports whether the server knows that a configuration without it is committed.
func (w *walk) isRemoved() bool {
	c, at := w.configuration()
	return !hasVoter(c, 1) && at <= w.commit()
}

func (w *walk) mayCampaign() bool {
	c, at := w.configuration()
	before, _ := w.configurationIn(w.terms[:at])
	return hasVoter(c, 1) || at > w.commit() && hasVoter(before, 1)
}

// followers returns the servers to which a leader must send.
func (w *walk) followers() (list []int) {
	for id := 2; id <= w.size; id++ {
		if w.isVoter(id) || slices.Contains(w.asked, raft.ServerID(id)) {
			list = append(list, id)
		}
	}
	return list
}

func isQuorum(c raft.Configuration, yes func(id int) bool) bool {
	majority := func(voters []raft.ServerID) bool {
		return 2*len(slices.DeleteFunc(numbers(voters), yes)) < len(voters)
	}
	return majority(c.Voters) && (len(c.OldVoters) == 0 || majority(c.OldVoters))
}

func (w *walk) isQuorum(yes map[int]bool) bool {
	c, _ := w.configuration()
	return isQuorum(c, func(id int) bool { return yes[id] })
}

// isAlone reports whether server 1 is the only voter. Then no other server can begin a term.
func (w *walk) isAlone() bool { return w.isQuorum(map[int]bool{1: true}) }

// otherVoters draws voters among n servers: more than the present ones, fewer, or any.
func (w *walk) otherVoters(now []raft.ServerID, n int) (next []raft.ServerID) {
	grows, shrinks := w.chance(1, 3), w.chance(1, 2)
	for id := raft.ServerID(1); int(id) <= n; id++ {
		is := slices.Contains(now, id)
		if grows && (is || w.chance(2, 3)) || !grows && (is || !shrinks) && w.chance(1, 2) || id == 1 && w.chance(2, 3) {
			next = append(next, id)
		}
	}
	if len(next) == 0 {
		next = append(next, raft.ServerID(1+w.upTo(n-1)))
	}
	return next
}

// nextConfiguration returns a configuration that another leader can append now, if there is one.
func (w *walk) nextConfiguration(l *rival) (raft.Configuration, bool) {
	c, at := w.configurationIn(l.log)
	if len(c.OldVoters) > 0 {
		return voters(c.Voters...), at <= l.commit
	}
	next := w.otherVoters(c.Voters, w.size)
	return raft.Configuration{Voters: next, OldVoters: c.Voters}, at <= l.commit && hasVoter(c, l.id) && int(l.log[l.commit]) == l.term && !slices.Equal(next, c.Voters)
}

func (w *walk) askForChange() {
	if !w.changes {
		return
	}
	c, _ := w.configuration()
	next := w.otherVoters(c.Voters, w.size)
	if len(w.wishes) > 0 && w.chance(1, 3) {
		next = recent(w, w.wishes, 2)
	}
	w.wishes = append(w.wishes, next)
	w.askForVoters(next)
}

func (w *walk) askForVoters(next []raft.ServerID) {
	c, at := w.configuration()
	finished, retry := at <= w.commit() && len(c.OldVoters) == 0, slices.Equal(next, w.asked)
	ready := finished && w.leads() && int(w.terms[w.commit()]) == w.term()
	w.announce(0, raft.ChangeConfiguration{Voters: next})
	last := w.last()
	err := w.change(numbers(next)...)
	// A leader that accepts the request too early, but lets it wait, has done no harm yet.
	w.wantBoth(oneChange, finished || err != nil || w.last() == last, ready == (err == nil) || retry && (finished || err != nil),
		given("%v; entry %v has %v", w.lastStep.situation, at, describeConfiguration(c)).
			when("%v", w.lastStep.event).
			compare(
				unless(err == nil, errorOf(err), errorOf(nil)),
				unless(err != nil, errorOf(err), "it returns an error")))
	if err == nil && !retry {
		if w.asked, w.mustHave = next, w.before.CommitIndex; slices.Equal(next, c.Voters) {
			w.asked = nil
		}
	}
	w.check(w.latest)
}

// takeConfiguration checks a configuration that the leader has appended, and adds it to the walk's log. The
// replies allow the leader to commit up to the given index.
func (w *walk) takeConfiguration(committable int) {
	reported := w.node.Configuration()
	if !w.changes || reported.Index != len(w.terms) {
		return
	}
	serverIDs := func(list []int) []raft.ServerID {
		return rafttest.Map(list, func(id int) raft.ServerID { return raft.ServerID(id) })
	}
	next := raft.Configuration{Voters: serverIDs(reported.Voters), OldVoters: serverIDs(reported.OldVoters)}
	c, at := w.configuration()
	did := w.lastStep.got("it appends %s", describeConfiguration(next))
	if len(c.OldVoters) > 0 {
		w.wantSafe(endsJoint, at <= min(committable, w.commit()) && len(next.OldVoters) == 0 && slices.Equal(next.Voters, c.Voters),
			did.want("the voters %v, and only once entry %d is committed", c.Voters, at))
	} else {
		pending := "no new configuration, because no change is pending"
		if w.asked != nil {
			pending = "a change to " + describeVoters(w.asked, nil)
		}
		w.want(beginsJoint, slices.Equal(next.Voters, w.asked), did.want("%s", pending))
		differ := 0
		for id := 1; id <= w.size; id++ {
			if hasVoter(c, id) != slices.Contains(reported.Voters, id) {
				differ++
				w.want(beginsJoint, hasVoter(c, id) || w.match[id] >= w.mustHave,
					did.want("it waits, because server %d has only %d of the %d entries that it needs", id, w.match[id], w.mustHave))
			}
		}
		// A change of one server is safe without a joint configuration (thesis 4.1).
		w.wantSafe(oldVoters, slices.Equal(next.OldVoters, c.Voters) || len(next.OldVoters) == 0 && differ == 1,
			did.want("a joint configuration whose old voters are %v", c.Voters))
	}
	w.asked = nil
	w.appendOwn(raft.LogEntry{Kind: raft.EntryConfiguration, Configuration: next})
}

// checkConfiguration checks the configurations in the server's memory and in its snapshot.
func (w *walk) checkConfiguration() {
	c, _ := w.configuration()
	now := w.node.Configuration()
	got, want := describeVoters(now.Voters, now.OldVoters), describeConfiguration(c)
	w.wantSafe(usesLatest, got == want,
		w.lastStep.compare(sameVoters("it uses", got, want)))
	if covered := w.covered(); covered > 0 && w.latest.Save != nil {
		w.checkSnapshotVoters(covered, w.onDisk().Snapshot.Configuration)
	}
}

func (w *walk) checkSnapshotVoters(index int, got raft.Configuration) {
	c, _ := w.configurationIn(w.terms[:index+1])
	w.wantSafe(snapshotVoters, !w.t.hasMembers || describeConfiguration(got) == describeConfiguration(c),
		w.lastStep.
			got("its snapshot up to entry %v has %v", index, describeConfiguration(got)).
			want("%v", describeConfiguration(c)))
}

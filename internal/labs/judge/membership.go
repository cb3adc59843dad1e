package judge

import (
	"fmt"
	"slices"
	"time"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The checks of part 8 for configurations and their changes. There are five servers, and the first
// voters are 1, 2 and 3.

// voters returns a configuration that is not joint.
func voters(ids ...raft.ServerID) raft.Configuration { return raft.Configuration{Voters: ids} }

// jointWith returns the joint configuration of the old voters 1, 2 and 3 and the new voters ids.
func jointWith(ids ...raft.ServerID) raft.Configuration {
	return raft.Configuration{Voters: ids, OldVoters: []raft.ServerID{1, 2, 3}}
}

func configurationEntry(term int, c raft.Configuration) raft.LogEntry {
	return raft.LogEntry{Term: raft.Term(term), Kind: raft.EntryConfiguration, Configuration: c}
}

// startMember starts server 1 of five, whose first voters are 1, 2 and 3, with these entries on its
// disk.
func (t *T) startMember(entries ...raft.LogEntry) *scriptedServer {
	t.arguments(false, 1, 2, 3)
	if len(entries) == 0 {
		return t.startEmpty(5)
	}
	return t.startFromDisk(5, raft.PersistentState{CurrentTerm: entries[len(entries)-1].Term, Entries: entries})
}

func describeVoters[ID int | raft.ServerID](now, old []ID) string {
	if len(old) == 0 {
		return fmt.Sprint("the voters ", now)
	}
	return fmt.Sprint("the joint configuration of ", old, " and ", now)
}

// wantConfiguration checks that the server uses the configuration want.
func (s *scriptedServer) wantConfiguration(want raft.Configuration, property, why string) {
	c := s.node.Configuration()
	got, wanted := describeVoters(c.Voters, c.OldVoters), describeVoters(want.Voters, want.OldVoters)
	s.t.wantSafe(got == wanted, property, "%s; it uses %s, and not %s", why, got, wanted)
}

// wantStep checks that a leader has brought a change as far as the configuration want. A leader that is early
// or late does harm only if it does without the old voters while it still needs them.
func (s *scriptedServer) wantStep(want raft.Configuration, property, why string) {
	c := s.node.Configuration()
	got, wanted := describeVoters(c.Voters, c.OldVoters), describeVoters(want.Voters, want.OldVoters)
	asksOld := slices.Equal(c.OldVoters, numbers(want.OldVoters)) || slices.Equal(c.Voters, numbers(want.OldVoters))
	s.t.wantBoth(len(want.OldVoters) == 0 || asksOld, got == wanted, property, "%s; it uses %s, and not %s", why, got, wanted)
}

const latestInLog = "Configurations: a server uses the latest configuration in its log, committed or not (CONF-1)"

// indexOfConfiguration sends a configuration entry alone, and then one between two commands. The
// adapter that runs the student's code (package rafttest/part8) reports harm if the entry at
// configurationIndex does not have the server's voters. If only a command leads to that report, the voters
// are right and their index is wrong, which does no harm.
func indexOfConfiguration(t *T) {
	joint := configurationEntry(1, jointWith(1, 4, 5))
	t.startMember().replicate(2, 1, 0, 0, 0, joint)
	defer func() {
		if broken := recover(); broken != nil {
			_, reported := serverFailure(broken)
			t.Want(!reported, "Configurations: configurationIndex is the index of the entry",
				"server 1 gets a command, and its configurationIndex points to that command; configurationAt must return the index at which it has found the configuration, or that of the snapshot")
			panic(broken)
		}
	}()
	s := t.startMember()
	s.append(2, 1, 0, 0, 0, 1)
	s.replicate(2, 1, 1, 1, 0, joint, commands(1)[0])
}

func latestConfiguration(t *T) {
	s := t.startMember()
	s.wantConfiguration(voters(1, 2, 3), latestInLog, "server 1 has an empty log")
	s.replicate(2, 1, 0, 0, 0, append(commands(1), configurationEntry(1, jointWith(1, 4, 5)))...)
	s.wantConfiguration(jointWith(1, 4, 5), latestInLog, "server 1 has got a configuration that is not committed")
	s.replicate(2, 1, 2, 1, 2, append([]raft.LogEntry{configurationEntry(1, voters(1, 4, 5))}, commands(1)...)...)
	s.wantConfiguration(voters(1, 4, 5), latestInLog, "server 1 has got a second configuration and a command")
	index := s.node.Configuration().Index
	t.Want(index == 3, "Configurations: configurationIndex is the index of the entry", "the latest configuration is entry 3, and configurationIndex is %d", index)
	s = t.startFromDisk(5, s.onDisk())
	s.wantConfiguration(voters(1, 4, 5), latestInLog, "server 1 has restarted")
}

const overwrittenConfiguration = "Configurations: if the entry of a configuration is overwritten, the previous configuration applies again (CONF-1)"

func truncatedConfiguration(t *T) {
	s := t.startMember()
	s.replicate(2, 1, 0, 0, 0, configurationEntry(1, jointWith(1, 4, 5)))
	s.append(3, 2, 0, 0, 0, 2)
	s.wantConfiguration(voters(1, 2, 3), overwrittenConfiguration, "a new leader has overwritten the only configuration in the log of server 1")
	s.replicate(3, 2, 1, 2, 2, configurationEntry(2, jointWith(1, 2, 4)), configurationEntry(2, voters(1, 2, 4)))
	s.append(2, 3, 2, 2, 2, 3)
	s.wantConfiguration(jointWith(1, 2, 4), overwrittenConfiguration, "a new leader has overwritten the second of two configurations")
	s.replicate(2, 3, 3, 3, 3, configurationEntry(3, voters(1, 2, 4)))
	s.append(2, 3, 2, 2, 2, 3)
	s.wantConfiguration(voters(1, 2, 4), latestInLog, "a late message with fewer entries has arrived, and has cut nothing off")

	s = t.startMember()
	s.replicate(2, 1, 0, 0, 0, configurationEntry(1, jointWith(1, 4, 5)))
	s.replicate(3, 2, 0, 0, 0, configurationEntry(2, jointWith(1, 2, 4)))
	s.wantConfiguration(jointWith(1, 2, 4), latestInLog, "a new leader has overwritten a configuration with another one at the same index")
}

// truncatedAfterRestart restarts a server at each step of two changes. Then a new leader overwrites that step.
func truncatedAfterRestart(t *T) {
	steps := []raft.Configuration{voters(1, 2, 3), jointWith(1, 2, 4), voters(1, 2, 4), {Voters: []raft.ServerID{1, 2, 5}, OldVoters: []raft.ServerID{1, 2, 4}}, voters(1, 2, 5)}
	log := commands(1)
	for i, c := range steps[1:] {
		log = append(log, configurationEntry(1, c))
		s := t.startMember(log...)
		s.append(2, 2, len(log)-1, 1, 0, 2)
		s.wantConfiguration(steps[i], overwrittenConfiguration, "server 1 has restarted, and a new leader has overwritten its latest configuration")
	}
}

func configurationInSnapshot(t *T) {
	const property = "A snapshot has the configuration that was in force at its last entry (CONF-1)"
	s := t.startMember()
	s.replicate(2, 1, 0, 0, 2, configurationEntry(1, jointWith(1, 4, 5)), commands(1)[0], configurationEntry(1, voters(1, 4, 5)))
	s.compact(2)
	s.wantConfiguration(voters(1, 4, 5), latestInLog, "server 1 has compacted its log up to the entry before its latest configuration")
	saved := s.onDisk().Snapshot.Configuration
	got, want := describeVoters(saved.Voters, saved.OldVoters), describeVoters(jointWith(1, 4, 5).Voters, jointWith().OldVoters)
	t.wantSafe(got == want, property, "entry 1 has %s, and entry 3 has a later one that can still be lost; the snapshot up to entry 2 has %s", want, got)
	s.append(3, 2, 2, 1, 3, 2)
	s.wantConfiguration(jointWith(1, 4, 5), overwrittenConfiguration, "a new leader has overwritten the only configuration after the snapshot")
	s.compact(3)
	s = t.startFromDisk(5, s.onDisk())
	s.wantConfiguration(jointWith(1, 4, 5), property, "server 1 has compacted its log a second time, and has restarted")

	snapshot := snapshotOf(9, 3)
	snapshot.Configuration = voters(1, 2, 5)
	s.install(2, 3, snapshot)
	s.wantConfiguration(voters(1, 2, 5), property, "server 1 has installed the leader's snapshot")
}

// lateCompaction repeats checks of part 6, because handleCompact is written anew in part 8.
func lateCompaction(t *T) {
	t.arguments(false, 1, 2, 3)
	compactsOnlyForward(t)
}

// sendsNewerData checks that a leader still sends its newest snapshot, with the configuration, after it
// was asked to compact up to an older index. This belongs with lateCompaction, but runs in a later check,
// because a leader works only when the student has written the lab's last functions.
func sendsNewerData(t *T) {
	t.arguments(false, 1, 2, 3)
	snapshot := snapshotOf(4, 2)
	snapshot.Configuration = voters(1, 2, 3)
	s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 3, Snapshot: snapshot, Entries: []raft.LogEntry{configurationEntry(3, jointWith(1, 3))}})
	s.win(3)
	s.keepsNewerData()
	c := s.snapshotFor(0).Configuration
	t.wantSafe(slices.Equal(c.Voters, snapshot.Configuration.Voters) && len(c.OldVoters) == 0, "InstallSnapshot has the configuration of the snapshot (CONF-1)",
		"the snapshot of server 1 has the voters [1 2 3], and its message has %s", describeVoters(c.Voters, c.OldVoters))
}

// changeAfterCompaction begins a joint configuration whose new voters lack entries that the leader has
// committed and compacted. The search for an entry to commit must not go back into the snapshot.
func changeAfterCompaction(t *T) {
	s := t.startMember()
	s.lead(2)
	s.beginChange(1, 4)
	s.heartbeatTimeout()
	first := s.request(4)
	s.submit("x=1")
	s.confirm(s.last(), 2)
	s.compact(s.last())
	s.accept(4, first)
	s.answerRounds(2, 4)
	s.wantStep(jointWith(1, 4), "Changes: when the new servers have caught up, the leader appends the joint configuration (CONF-5)", "server 4 has the snapshot of server 1")
}

// campaigns lets the election timer fire, and reports whether the server asks for pre-votes.
func (s *scriptedServer) campaigns() bool {
	return slices.ContainsFunc(s.timeOut().SendAfter, func(m rafttest.Message) bool {
		_, ok := bodyOf(m).(raft.PreVoteArgs)
		return ok
	})
}

const (
	onlyVoters        = "Elections: a server that is not a voter does not start an election (CONF-5, CONF-6)"
	leadsUntilRemoved = "Elections: a removed server can be elected until its removal is committed, because it may be the only server with the longest log (CONF-6)"
)

func whoCampaigns(t *T) {
	t.Want(t.startMember().campaigns(), "Elections: a voter starts an election when its timer fires (FOL-2)", "server 1 is one of the first voters, and asks for no pre-vote")

	t.arguments(false, 2, 3, 4)
	s := t.startEmpty(5)
	s.append(2, 1, 0, 0, 1, 1)
	t.Want(!s.campaigns(), onlyVoters, "server 1 is new and still catches up; it asks for pre-votes")
	founders := []raft.ServerID{2, 3, 4}
	s.replicate(2, 1, 1, 1, 1, configurationEntry(1, raft.Configuration{Voters: []raft.ServerID{2, 5}, OldVoters: founders}))
	t.Want(!s.campaigns(), onlyVoters, "server 1 is a voter neither in its latest configuration, which is not committed, nor in the one before; it asks for pre-votes")
	s.replicate(3, 2, 1, 1, 1, configurationEntry(2, raft.Configuration{Voters: []raft.ServerID{1, 2}, OldVoters: founders}))
	t.Want(s.campaigns(), latestInLog, "server 1 is a voter in the joint configuration at the end of its log, and asks for no pre-vote")

	s = t.startMember()
	s.replicate(2, 1, 0, 0, 1, configurationEntry(1, jointWith(4, 5)))
	t.Want(s.campaigns(), "Elections: in a joint configuration, the old voters can lead, too (CONF-2)", "server 1 is an old voter, and asks for no pre-vote")
	s.replicate(2, 1, 1, 1, 1, configurationEntry(1, voters(4, 5)))
	t.Want(s.campaigns(), leadsUntilRemoved,
		"the configuration without server 1 is not committed, and server 1 asks for no pre-vote")
	s.answerPreVote(4, s.preVote, true)
	s.staysInTerm(1, "Majorities: only voters count (CONF-2)", "one of the two voters has said yes, and server 1 is not a voter")
	s.append(4, 2, 2, 1, 2)
	t.Want(!s.campaigns(), onlyVoters, "the configuration without server 1 is committed, and server 1 asks for pre-votes")
	s.isAddedAgain(4, 5)
}

// isAddedAgain lets the first of the present voters lead, and add a server that was removed.
func (s *scriptedServer) isAddedAgain(present ...raft.ServerID) {
	term, log := s.term()+1, s.log()
	joint := raft.Configuration{Voters: []raft.ServerID{1, present[0]}, OldVoters: present}
	s.replicate(int(present[0]), term, s.last(), log[len(log)-1], s.last(), emptyEntry(term, 0), configurationEntry(term, joint))
	s.t.Want(s.campaigns(), "Elections: a server that was removed and is added again is a voter like any other (CONF-1)",
		"server 1 was removed, is a voter in the joint configuration at the end of its log, and asks for no pre-vote")
}

// everyServerVotes asks a server whose configuration lacks either itself or the candidate. The
// candidate can have a later configuration, in which it needs this vote.
func everyServerVotes(t *T) {
	for _, founders := range [][]int{{2, 3, 4}, {1, 3, 4}} {
		t.arguments(false, founders...)
		s := t.startEmpty(5)
		s.contactTimeout()
		pre, _ := s.preVoteFor(2, 1, 5, 1)
		vote, _ := lastSent[raft.RequestVoteReply](s.deliver(2, raft.RequestVoteArgs{Term: 2, CandidateID: 2, LastLogIndex: 5, LastLogTerm: 1}), 2)
		entries, _ := lastSent[raft.AppendEntriesReply](s.heartbeat(2, 2), 2)
		t.Want(pre.VoteGranted && vote.VoteGranted && entries.Success, "Configurations: a server answers requests whatever its own configuration is, because that can be out of date",
			"server 1 knows the voters %v, and server 2 has a longer log; pre-vote given: %t, vote given: %t, heartbeat accepted: %t", founders, pre.VoteGranted, vote.VoteGranted, entries.Success)
	}
}

// campaignsAfterSecondChange restarts a server whose log has two membership changes. After the restart,
// the server does not know whether they are committed. If only the second change has removed the server,
// it must still start elections. If the first change has removed it, it must not.
func campaignsAfterSecondChange(t *T) {
	restart := func(steps ...[]raft.ServerID) *scriptedServer {
		t.arguments(false, rafttest.Map(steps[0], func(id raft.ServerID) int { return int(id) })...)
		var log []raft.LogEntry
		for i, ids := range steps[1:] {
			log = append(log, configurationEntry(1, raft.Configuration{Voters: ids, OldVoters: steps[i]}), configurationEntry(1, voters(ids...)))
		}
		return t.startFromDisk(5, raft.PersistentState{CurrentTerm: 1, Entries: log})
	}
	t.Want(restart([]raft.ServerID{2}, []raft.ServerID{1, 2}, []raft.ServerID{2}).campaigns(), leadsUntilRemoved,
		"one change has added server 1, and a second one removes it; server 1 restarts with the last entry of that change, and asks for no pre-vote; "+
			"if server 2 lacks that entry, it needs the vote of server 1 and cannot get it, so no server can win")
	t.Want(!restart([]raft.ServerID{1, 2}, []raft.ServerID{2}, []raft.ServerID{2, 3}).campaigns(), onlyVoters,
		"server 1 was one of the first voters, but is a voter neither in its latest configuration nor in the one before; it asks for pre-votes")
}

// change asks the server to change the voters to ids, and returns the server's error.
func (s *scriptedServer) change(ids ...int) (err error) {
	s.do(fmt.Sprint("an operator asks for the voters ", ids), func() (e rafttest.Effects) {
		e, err = s.node.ChangeConfiguration(ids)
		return e
	})
	return err
}

// beginChange is like change, but the check fails if the server refuses. The server must be a leader
// that has committed its whole log.
func (s *scriptedServer) beginChange(ids ...int) {
	err := s.change(ids...)
	s.t.Want(err == nil, "Changes: a leader accepts a change if no other change is in progress", "server 1 leads and has committed its whole log; it refuses the voters %v: %v", ids, err)
}

// leaderInJoint returns a leader whose last entry is the uncommitted joint configuration with the new
// voters ids. Servers 4 and 5 have caught up.
func (t *T) leaderInJoint(ids ...raft.ServerID) *scriptedServer {
	s := t.startMember()
	s.lead(2)
	before := s.last()
	s.beginChange(rafttest.Map(ids, func(id raft.ServerID) int { return int(id) })...)
	s.answerRounds(before, 4, 5)
	s.wantStep(jointWith(ids...), "Changes: when the new servers have caught up, the leader appends the joint configuration and uses it at once (CONF-1, CONF-5)", "servers 4 and 5 have the whole log of server 1")
	return s
}

func catchesUpFirst(t *T) {
	const property = "Changes: a new server catches up before it votes (CONF-5)"
	s := t.startMember()
	s.lead(2)
	s.submit("x=1")
	s.confirm(s.last(), 2)
	s.beginChange(5, 1, 4, 4) // server 4 is named twice, but must get only one vote
	s.wantStep(voters(1, 2, 3), property, "server 1 is asked for two new voters, which have no entry yet")
	s.answerRounds(s.last(), 4)
	s.ackShortened(1, 5)
	s.wantStep(voters(1, 2, 3), property, "server 4 has the whole log of server 1, and server 5 only the first entry")
	s.submit("x=2")
	last := s.last()
	s.confirm(last, 4)
	t.wantSafe(s.commit() < last, "Commit rule: only voters count (CONF-2)", "only server 1 and server 4, which is not a voter yet, have entry %d, and it is committed", last)
	s.confirm(last, 2)
	t.Want(s.commit() == last, "Changes: while new servers catch up, the old voters commit (CONF-5)", "two of three voters have entry %d, and commitIndex is %d", last, s.commit())
	s.answerRounds(last, 4, 5)
	s.wantStep(jointWith(1, 4, 5), "Changes: when the new servers have caught up, the leader appends the joint configuration (CONF-5)", "server 1 was asked for the voters 5, 1, 4 and 4, and servers 4 and 5 have its whole log")

	s = t.startMember()
	s.lead(2)
	s.beginChange(1, 2, 3, 5)
	err := s.change(1, 2, 3, 4)
	t.Want(err == nil, "Changes: a new request replaces an earlier request whose new servers have not caught up (CONF-5)", "server 1 waits for server 5, which never answers, and refuses other voters: %v", err)
	s.answerRounds(1, 2, 4)
	c := s.node.Configuration()
	t.Want(slices.Contains(c.Voters, 4), "Changes: a leader waits only for the new servers (CONF-5)", "server 4 has caught up, server 3 is down, and server 1 still uses %s", describeVoters(c.Voters, c.OldVoters))
}

func catchesUpUnderLoad(t *T) {
	joins := func(property, why string, afterCommand func(*scriptedServer)) {
		s := t.startMember()
		s.lead(2)
		s.beginChange(1, 2, 3, 4)
		for i := 0; !slices.Contains(s.node.Configuration().Voters, 4); i++ {
			t.Want(i < 20, property, "%s, and server 4 always lacks only the newest entry; after 20 commands it is still not a voter", why)
			before := s.last()
			s.heartbeatTimeout()
			s.submit(fmt.Sprint("x=", i))
			afterCommand(s)
			s.confirm(before, 4)
			s.confirm(before+1, 2)
		}
	}
	joins("Liveness: a new server need not reach the end of a log that keeps growing (CONF-5)", "clients keep writing", func(*scriptedServer) {})
	joins("Liveness: a repeated request does not move the index that a new server must reach (CONF-5)",
		"clients keep writing, an operator keeps asking for the same voters", func(s *scriptedServer) {
			_ = s.change(1, 2, 3, 4) // the leader can refuse, provided that it continues with the first request
		})
}

// replacedChange replaces a pending change after the log has grown. The new server must catch up to the
// longer log.
func replacedChange(t *T) {
	s := t.startMember()
	s.lead(2)
	s.beginChange(1, 2, 3, 5)
	for i := range 3 {
		s.submit(fmt.Sprint("x=", i))
	}
	s.confirm(s.last(), 2)
	s.beginChange(1, 2, 3, 4)
	for range maxRounds {
		s.ackShortened(1, 4)
	}
	s.wantStep(voters(1, 2, 3), "Changes: a new server must catch up to the end that the log had when the request named that server (CONF-5)",
		"server 1 has waited for server 5 since entry 1, has committed entry 4, and is asked for server 4 instead, which has only entry 1")
}

// cancelledChange cancels a change before the new server has answered: first by a request, and then by
// deposing the leader.
func cancelledChange(t *T) {
	s := t.startMember()
	s.lead(2)
	s.beginChange(1, 2, 3, 4)
	s.heartbeatTimeout()
	late := s.request(4)
	s.beginChange(1, 2, 3)
	s.accept(4, late)
	s.answerRounds(s.last(), 2, 3)
	c := s.node.Configuration()
	t.Want(!slices.Contains(c.Voters, 4), "Changes: a request for the present voters cancels a change whose servers have not caught up (CONF-5)",
		"an operator has asked for the voters [1 2 3 4], and then for [1 2 3] again; server 4 catches up, and server 1 uses %s", describeVoters(c.Voters, c.OldVoters))

	for _, otherChange := range []bool{true, false} {
		forgetsChange(t, otherChange, func(s *scriptedServer) { s.heartbeat(2, s.term()+1) })
		forgetsChange(t, otherChange, func(s *scriptedServer) {
			s.stopsLeading("Quorum check: a leader that hears no server steps down (PV-3)", "no follower answers", func() {})
		})
	}
}

// forgetsChange lets a leader lose its office while a change waits, and win it again. If otherChange is true, another
// leader has begun a change in between. To resume the first change then does harm, because it drops the old voters.
func forgetsChange(t *T, otherChange bool, depose func(*scriptedServer)) {
	s := t.startMember()
	s.lead(2)
	s.beginChange(1, 2, 3, 4)
	depose(s)
	want, follower, why := voters(1, 2, 3), 2, "server 1 was asked to add server 4, was deposed, and leads again"
	if term, log := s.term()+1, s.log(); otherChange {
		want, follower, why = jointWith(1, 5), 5, why+", in the middle of another leader's change, which still needs the old voters"
		s.replicate(2, term, len(log), log[len(log)-1], len(log)+1, emptyEntry(term, 0), configurationEntry(term, want))
		s.win(2, 5)
	} else {
		s.win(2)
	}
	s.heartbeatTimeout()
	s.ackUpTo(4, s.last()) // only a leader that still sends to server 4 gets a reply
	s.answerRounds(s.last(), follower)
	s.wantStep(want, "Changes: a leader that steps down forgets a change that is not in its log, because the next leader can make another one (CONF-4)", why)
}

const newAfterJoint = "Changes: the leader appends the new configuration when the joint configuration is committed, and no earlier (CONF-3)"

func twoEntries(t *T) {
	s := t.leaderInJoint(1, 4, 5)
	joint := s.last()
	s.answerRounds(joint, 4)
	s.wantStep(jointWith(1, 4, 5), newAfterJoint, "no other old voter has the joint configuration of server 1")
	s.confirm(joint, 2)
	s.heartbeatTimeout()
	s.wantStep(voters(1, 4, 5), newAfterJoint, "both majorities have the joint configuration of server 1")
	s.answerRounds(joint+1, 5)
	t.Want(s.commit() == joint+1, "Commit rule: the new configuration needs only a majority of the new voters (CONF-1)", "two of the three new voters have entry %d, and commitIndex is %d", joint+1, s.commit())
	t.Want(s.last() == joint+1 && s.leads(), "Changes: a change has two entries, and a leader that is still a voter stays the leader (CONF-3)",
		"the joint configuration is entry %d; after the change the log ends at %d, and server 1 is a %s", joint, s.last(), s.node.Status().State)
}

// secondChange makes two changes in one term. The second change adds a server that the first change has
// removed.
func secondChange(t *T) {
	s := t.leaderInJoint(1, 4, 5)
	late, refused := s.request(3), s.request(2)
	s.answerRounds(s.last(), 2, 4)
	s.answerRounds(s.last(), 4)
	s.accept(3, late)
	s.refuse(2, refused, 0)
	s.beginChange(1, 3, 4)
	s.answerRounds(s.last(), 4)
	s.wantStep(voters(1, 4, 5), "Changes: a server that was removed catches up before it votes again (CONF-5)", "server 3 was one of the first voters, was removed, and has only entry 1")
	s.answerRounds(s.last(), 3)
	s.wantStep(raft.Configuration{Voters: []raft.ServerID{1, 3, 4}, OldVoters: []raft.ServerID{1, 4, 5}},
		"Changes: the old voters of a joint configuration are those in force before it (CONF-2)", "server 1 has changed the voters to [1 4 5], and is asked for [1 3 4]")
}

// changesUnderLoad checks that a change completes although there is always an uncommitted command at the
// end of the log.
func changesUnderLoad(t *T) {
	s := t.startMember()
	s.lead(2)
	s.submit("x=0")
	err := s.change(1, 2)
	t.Want(err == nil, "Liveness: a command that is not committed does not delay a change (CONF-4)", "server 1 has committed an entry of its term, a command is in flight, and it refuses the voters [1 2]: %v", err)
	for i := 0; ; i++ {
		c := s.node.Configuration()
		if len(c.Voters) == 2 && len(c.OldVoters) == 0 {
			return
		}
		t.Want(i < 10, "Liveness: a change waits for its own entries, and not for the end of a log that keeps growing (CONF-3)",
			"clients keep writing, and server 2 always lacks only the newest entry; after ten commands server 1 still uses %s", describeVoters(c.Voters, c.OldVoters))
		before := s.last()
		s.heartbeatTimeout()
		s.submit(fmt.Sprint("x=", i+1))
		s.confirm(before, 2)
	}
}

func finishedByNextLeader(t *T) {
	for known := range 2 { // known is the old leader's commit index; 1 commits the joint configuration
		s := t.startMember()
		s.replicate(2, 1, 0, 0, known, configurationEntry(1, jointWith(1, 4, 5)))
		s.win(3, 4)
		s.answerRounds(2, 3, 4)
		s.wantStep(voters(1, 4, 5), "Changes: a new leader finishes a change that an earlier leader began (CONF-3)", "server 1 has become the leader in a joint configuration, and has committed it")
	}
}

func oneChangeAtATime(t *T) {
	// A server does harm if it is in the middle of a change, or does not lead, and appends a configuration.
	refuses := func(s *scriptedServer, property, why string, ids ...int) {
		last, canChange := s.last(), s.leads() && s.node.Configuration().Index <= s.commit()
		err := s.change(ids...)
		t.wantBoth(canChange || s.last() == last, err != nil && s.last() == last, property, "%s; asked for the voters %v, it returns the error %v and appends %d entries", why, ids, err, s.last()-last)
	}
	s := t.startMember()
	refuses(s, "Changes: only the leader can change the voters", "server 1 is a follower", 1, 2)
	s.heartbeat(2, 1)
	err := s.change(1, 2)
	t.Want(s.askInstead == 2, "Changes: a follower returns a *NotLeaderError with its leader, so that the operator asks that server", "server 1 follows server 2, and returns the error: %v", err)
	s.lead(2)
	refuses(s, "Changes: a cluster needs a voter", "server 1 leads")
	refuses(s, "Changes: ids begin at 1", "server 1 leads", 1, 0)

	const property = "Changes: only one change runs at a time; the next change begins when the new configuration is committed (CONF-4)"
	s = t.leaderInJoint(1, 4, 5)
	refuses(s, property, "the joint configuration of server 1 is not committed", 1, 2)
	s.answerRounds(s.last(), 2, 4)
	refuses(s, property, "the new configuration of server 1 is not committed", 1, 4)
	s.confirm(s.last(), 4)
	s.beginChange(1, 4)

	s = t.startMember()
	s.append(2, 1, 0, 0, 1, 1)
	s.win(2)
	refuses(s, "Changes: a new leader accepts no change before an entry of its own term is committed (CONF-4)",
		"server 1 leads term 2, and only an entry of term 1 is committed", 1, 2)
	s.confirm(s.last(), 2)
	s.beginChange(1, 2)
}

func leaderLeaves(t *T) {
	const property = "Changes: a leader that removes itself leads until the new configuration is committed, and then steps down (CONF-6)"
	s := t.leaderInJoint(2, 4, 5)
	joint := s.last()
	s.confirm(joint, 2)
	t.wantSafe(s.commit() < joint, "Majorities: a leader counts itself only where it is a voter (CONF-2)", "of the new voters 2, 4 and 5 only server 2 has entry %d, and it is committed", joint)
	s.confirm(joint, 4)
	t.Want(s.leads(), property, "the joint configuration is committed, the new one is not, and server 1 has stepped down")
	s.confirm(joint, 4)
	s.confirm(s.last(), 2)
	t.wantSafe(s.commit() < s.last(), "Majorities: a leader counts itself only where it is a voter (CONF-2)", "of the voters 2, 4 and 5 only server 2 has entry %d, and commitIndex is %d", s.last(), s.commit())
	t.Want(s.leads(), property, "the new configuration is not committed, and server 1 has stepped down")
	term := s.term()
	s.confirm(s.last(), 4)
	for i := 0; s.leads(); i++ { // the leader can announce the commit before it steps down
		t.Want(i < maxRounds, property, "the voters 2, 4 and 5 are committed, and server 1 still leads")
		s.confirm(s.last(), 2)
	}
	s.hasStoppedHeartbeats()
	t.Want(s.term() == term && !s.campaigns(), "A server that was removed does not disturb the others (CONF-7)", "server 1 has stepped down, and raises its term or asks for pre-votes")
	s.isAddedAgain(2, 4, 5)
	s.win(2, 4)
}

func allServersReplaced(t *T) {
	c := t.services(5, 1, 2, 3)
	a := c.Client()
	want := ""
	for i, ids := range [][]int{{1, 2, 3, 4}, {4, 5}, {1}, {2, 3, 5}} {
		for range 3 { // write enough that the new servers need a snapshot
			a.Append("x", fmt.Sprint(i))
			want += fmt.Sprint(i)
		}
		c.ChangeConfiguration(ids...)
		c.Expect("x", want)
	}
	c.RestartAll()
	c.Expect("x", want)
}

func changesInChaos(t *T) {
	c := t.services(5, 1, 2, 3)
	c.StartChaos(4 * time.Second)
	wanted := [][]int{{3, 4, 5}, {1, 2, 3, 4, 5}, {1, 2}, {2, 4, 5}}
	runWorkload(c, func(step int) {
		if leader := c.Leader(); leader != nil {
			_ = leader.ChangeConfiguration(wanted[step/3]...) // the leader can refuse the change
		}
		if step == 11 {
			c.ChangeConfiguration(wanted[3]...)
		}
	})
}

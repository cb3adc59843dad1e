package judge

import (
	"fmt"
	"slices"
	"time"

	"raftkv/internal/parttest"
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
	return fmt.Sprint("the joint configuration of old voters ", old, " and new voters ", now)
}

// wantConfiguration checks that the server uses the configuration want.
func (s *scriptedServer) wantConfiguration(want raft.Configuration, property string, why occasion) {
	c := s.node.Configuration()
	got, wanted := describeVoters(c.Voters, c.OldVoters), describeVoters(want.Voters, want.OldVoters)
	s.t.wantSafe(got == wanted, property, why.compare(sameVoters("it uses", got, wanted)))
}

// wantStep checks that a leader has brought a change as far as the configuration want. A leader that is early
// or late does harm only if it does without the old voters while it still needs them.
func (s *scriptedServer) wantStep(want raft.Configuration, property string, why occasion) {
	c := s.node.Configuration()
	got, wanted := describeVoters(c.Voters, c.OldVoters), describeVoters(want.Voters, want.OldVoters)
	asksOld := slices.Equal(c.OldVoters, numbers(want.OldVoters)) || slices.Equal(c.Voters, numbers(want.OldVoters))
	s.t.wantBoth(len(want.OldVoters) == 0 || asksOld, got == wanted, property,
		why.compare(sameVoters("it uses", got, wanted)))
}

const latestInLog = "Configurations: a server must use the latest configuration in its log, committed or not (CONF-1)"

const indexOfEntry = "Configurations: configurationIndex must be the index of the configuration entry"

// indexOfConfiguration sends a configuration entry alone, and then one between two commands. The adapter that runs
// the student's code (package rafttest/part8) reports harm if the entry at configurationIndex does not have the
// server's voters. If it takes a command to cause that report, the report shows only that the index is wrong, which
// does no harm. Every other failure, such as a missed configuration, stays as it is.
func indexOfConfiguration(t *T) {
	joint := configurationEntry(1, jointWith(1, 4, 5))
	t.startMember().replicate(2, 1, 0, 0, 0, joint)
	defer func() {
		if broken := recover(); broken != nil {
			v := serverFailure(broken)
			t.Want(v.Rule != parttest.ConfigurationAtItsIndex, indexOfEntry,
				t.lastStep.
					got("%s", v.Got).
					want("configurationIndex points to the latest configuration").
					tip("configurationAt must return the index at which it found the configuration, or else the snapshot's index"))
			panic(broken)
		}
	}()
	s := t.startMember()
	s.append(2, 1, 0, 0, 0, 1)
	s.replicate(2, 1, 1, 1, 0, joint, commands(1)[0])
}

func latestConfiguration(t *T) {
	s := t.startMember()
	s.wantConfiguration(voters(1, 2, 3), latestInLog,
		given("the founders are servers 1, 2 and 3").when("server 1 starts with an empty log"))
	s.replicate(2, 1, 0, 0, 0, append(commands(1), configurationEntry(1, jointWith(1, 4, 5)))...)
	s.wantConfiguration(jointWith(1, 4, 5), latestInLog,
		when("server 1 accepts an AppendEntries with a joint configuration that is not committed"))
	s.replicate(2, 1, 2, 1, 2, append([]raft.LogEntry{configurationEntry(1, voters(1, 4, 5))}, commands(1)...)...)
	s.wantConfiguration(voters(1, 4, 5), latestInLog,
		given("server 1's log has a joint configuration").
			when("it accepts the new configuration, followed by a command"))
	index := s.node.Configuration().Index
	t.Want(index == 3, indexOfEntry,
		when("server 1 appends a configuration as entry 3 and a command as entry 4").
			compare(equal("configurationIndex", index, 3)))
	s = t.startFromDisk(5, s.onDisk())
	s.wantConfiguration(voters(1, 4, 5), latestInLog,
		given("server 1's saved log has a joint configuration, followed by the new one").when("it restarts"))
}

const overwrittenConfiguration = "Configurations: if a configuration entry is overwritten, the previous configuration applies again (CONF-1)"

func truncatedConfiguration(t *T) {
	s := t.startMember()
	s.replicate(2, 1, 0, 0, 0, configurationEntry(1, jointWith(1, 4, 5)))
	s.append(3, 2, 0, 0, 0, 2)
	s.wantConfiguration(voters(1, 2, 3), overwrittenConfiguration,
		given("server 1's log has one configuration entry").when("a new leader overwrites it with a command"))
	s.replicate(3, 2, 1, 2, 2, configurationEntry(2, jointWith(1, 2, 4)), configurationEntry(2, voters(1, 2, 4)))
	s.append(2, 3, 2, 2, 2, 3)
	s.wantConfiguration(jointWith(1, 2, 4), overwrittenConfiguration,
		given("server 1's log has two configuration entries").
			when("a new leader overwrites the second with a command"))
	s.replicate(2, 3, 3, 3, 3, configurationEntry(3, voters(1, 2, 4)))
	s.append(2, 3, 2, 2, 2, 3)
	s.wantConfiguration(voters(1, 2, 4), latestInLog,
		given("server 1's log ends with a configuration entry").
			when("a delayed AppendEntries arrives that ends before that entry"))

	s = t.startMember()
	s.replicate(2, 1, 0, 0, 0, configurationEntry(1, jointWith(1, 4, 5)))
	s.replicate(3, 2, 0, 0, 0, configurationEntry(2, jointWith(1, 2, 4)))
	s.wantConfiguration(jointWith(1, 2, 4), latestInLog,
		given("server 1's log has one configuration entry").
			when("a new leader overwrites it with a different configuration"))
}

// truncatedAfterRestart restarts a server at each step of two changes. Then a new leader overwrites that step.
func truncatedAfterRestart(t *T) {
	steps := []raft.Configuration{voters(1, 2, 3), jointWith(1, 2, 4), voters(1, 2, 4), {Voters: []raft.ServerID{1, 2, 5}, OldVoters: []raft.ServerID{1, 2, 4}}, voters(1, 2, 5)}
	log := commands(1)
	for i, c := range steps[1:] {
		log = append(log, configurationEntry(1, c))
		s := t.startMember(log...)
		s.append(2, 2, len(log)-1, 1, 0, 2)
		s.wantConfiguration(steps[i], overwrittenConfiguration,
			given("server 1 has restarted, and its log ends with a configuration entry").
				when("a new leader overwrites that entry with a command"))
	}
}

func configurationInSnapshot(t *T) {
	property := snapshotVoters.property
	compacts := given("entry 1 is a joint configuration, and entry 3 is the uncommitted new one").when("server 1 compacts its log up to entry 2")
	s := t.startMember()
	s.replicate(2, 1, 0, 0, 2, configurationEntry(1, jointWith(1, 4, 5)), commands(1)[0], configurationEntry(1, voters(1, 4, 5)))
	s.compact(2)
	s.wantConfiguration(voters(1, 4, 5), latestInLog, compacts)
	saved := s.onDisk().Snapshot.Configuration
	got, want := describeVoters(saved.Voters, saved.OldVoters), describeVoters(jointWith(1, 4, 5).Voters, jointWith().OldVoters)
	t.wantSafe(got == want, property, compacts.compare(sameVoters("the snapshot has", got, want)))
	s.append(3, 2, 2, 1, 3, 2)
	s.wantConfiguration(jointWith(1, 4, 5), overwrittenConfiguration,
		given("server 1's snapshot has a joint configuration, and its log has the new one").
			when("a new leader overwrites that entry with a command"))
	s.compact(3)
	s = t.startFromDisk(5, s.onDisk())
	s.wantConfiguration(jointWith(1, 4, 5), property,
		given("server 1 has compacted its log twice since its latest configuration entry").when("it restarts"))

	snapshot := snapshotOf(9, 3)
	snapshot.Configuration = voters(1, 2, 5)
	s.install(2, 3, snapshot)
	s.wantConfiguration(voters(1, 2, 5), property,
		when("server 1 installs a snapshot from the leader that has the voters [1 2 5]"))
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
	t.wantSafe(slices.Equal(c.Voters, snapshot.Configuration.Voters) && len(c.OldVoters) == 0,
		"Configurations: InstallSnapshot must carry the snapshot's configuration (CONF-1)",
		given("the leader's snapshot has the voters [1 2 3], and its log has a later configuration").
			when("it sends the snapshot to a follower").
			compare(sameVoters("its InstallSnapshot has", describeConfiguration(c), describeConfiguration(snapshot.Configuration))))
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
	s.commitAndCompact(2)
	s.accept(4, first)
	s.answerRounds(2, 4)
	s.wantStep(jointWith(1, 4), jointAfterCatchUp,
		given("the leader was asked for the voters [1 4], and has since compacted its whole log").
			when("server 4 catches up"))
}

// campaigns lets the election timer fire, and reports whether the server asks for pre-votes.
func (s *scriptedServer) campaigns() bool {
	return slices.ContainsFunc(s.timeOut().SendAfter, func(m rafttest.Message) bool {
		_, ok := bodyOf(m).(raft.PreVoteArgs)
		return ok
	})
}

const (
	onlyVoters        = "Elections: a server that is not a voter must not start an election (CONF-5, CONF-6)"
	leadsUntilRemoved = "Elections: a removed server must keep campaigning until its removal is committed, as it may have the only complete log (CONF-6)"
)

// mustCampaign and mustNotCampaign explain a wrong reaction to the election timer.
func mustCampaign(situation string) expectation {
	return given("%s", situation).when("its election timer fires").got("it sends no PreVote").want("it asks for pre-votes")
}

func mustNotCampaign(situation string) expectation {
	return given("%s", situation).when("its election timer fires").got("it asks for pre-votes").want("it sends nothing")
}

func whoCampaigns(t *T) {
	t.Want(t.startMember().campaigns(), "Elections: a voter must campaign when its election timer fires (FOL-2)",
		mustCampaign("server 1 is one of the founders"))

	t.arguments(false, 2, 3, 4)
	s := t.startEmpty(5)
	s.append(2, 1, 0, 0, 1, 1)
	t.Want(!s.campaigns(), onlyVoters, mustNotCampaign("server 1 is not a voter yet, and is still catching up"))
	founders := []raft.ServerID{2, 3, 4}
	s.replicate(2, 1, 1, 1, 1, configurationEntry(1, raft.Configuration{Voters: []raft.ServerID{2, 5}, OldVoters: founders}))
	t.Want(!s.campaigns(), onlyVoters,
		mustNotCampaign("server 1 is a voter neither in its latest, uncommitted configuration nor in the one before"))
	s.replicate(3, 2, 1, 1, 1, configurationEntry(2, raft.Configuration{Voters: []raft.ServerID{1, 2}, OldVoters: founders}))
	t.Want(s.campaigns(), latestInLog,
		mustCampaign("server 1 is a new voter in the uncommitted joint configuration at the end of its log"))

	s = t.startMember()
	s.replicate(2, 1, 0, 0, 1, configurationEntry(1, jointWith(4, 5)))
	t.Want(s.campaigns(), "Elections: in a joint configuration, the old voters campaign too (CONF-2)",
		mustCampaign("server 1 is only an old voter in its joint configuration"))
	s.replicate(2, 1, 1, 1, 1, configurationEntry(1, voters(4, 5)))
	t.Want(s.campaigns(), leadsUntilRemoved,
		mustCampaign("server 1's latest configuration removes it, but is not committed"))
	s.answerPreVote(4, s.preVote, true)
	s.staysInTerm(1, "Majorities: a quorum is more than half of the voters, and only voters count (CONF-2)",
		given("server 1 is asking for pre-votes while its removal is uncommitted; the voters are [4 5], so it needs both").
			when("only server 4 grants its pre-vote"))
	s.append(4, 2, 2, 1, 2)
	t.Want(!s.campaigns(), onlyVoters,
		mustNotCampaign("server 1's latest configuration removes it, and is committed"))
	s.isAddedAgain(4, 5)
}

// isAddedAgain lets the first of the present voters lead, and add a server that was removed.
func (s *scriptedServer) isAddedAgain(present ...raft.ServerID) {
	term, log := s.term()+1, s.log()
	joint := raft.Configuration{Voters: []raft.ServerID{1, present[0]}, OldVoters: present}
	s.replicate(int(present[0]), term, s.last(), log[len(log)-1], s.last(), emptyEntry(term, 0), configurationEntry(term, joint))
	s.t.Want(s.campaigns(), "Elections: a removed server that is added again is a voter like any other (CONF-1)",
		mustCampaign("server 1 was removed, but is a voter again in the joint configuration at the end of its log"))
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
		t.Want(pre.VoteGranted && vote.VoteGranted && entries.Success,
			"Configurations: a server must answer requests regardless of its own configuration, which may be out of date",
			given("server 1's configuration has the voters %v", founders).
				when("server 2, which has a longer log, asks for its pre-vote and its vote, and then sends a heartbeat").
				compare(
					unless(pre.VoteGranted, "no pre-vote", "it grants the pre-vote"),
					unless(vote.VoteGranted, "no vote", "it grants the vote"),
					unless(entries.Success, "it does not accept the heartbeat", "a reply with Success=true")))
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
		mustCampaign("one change added server 1 and a second removes it; after a restart, it does not know whether they are committed"))
	t.Want(!restart([]raft.ServerID{1, 2}, []raft.ServerID{2}, []raft.ServerID{2, 3}).campaigns(), onlyVoters,
		mustNotCampaign("server 1 was a founder, but is a voter neither in its latest configuration nor in the one before"))
}

// change asks the server to change the voters to ids, and returns the server's error.
func (s *scriptedServer) change(ids ...int) (err error) {
	s.do(fmt.Sprint("it is asked to change the voters to ", ids), func() (e rafttest.Effects) {
		e, err = s.node.ChangeConfiguration(ids)
		return e
	})
	return err
}

// beginChange is like change, but the check fails if the server refuses. The server must be a leader
// that has committed its whole log.
func (s *scriptedServer) beginChange(ids ...int) {
	err := s.change(ids...)
	s.t.Want(err == nil, "Changes: a leader must accept a change if no other is in progress",
		s.lastStep.got("%v", errorOf(err)).want("it accepts the request"))
	s.requested = slices.Compact(slices.Sorted(slices.Values(ids)))
}

// leaderInJoint returns a leader whose last entry is the uncommitted joint configuration with the new
// voters ids. Servers 4 and 5 have caught up.
func (t *T) leaderInJoint(ids ...raft.ServerID) *scriptedServer {
	s := t.startMember()
	s.lead(2)
	before := s.last()
	s.beginChange(rafttest.Map(ids, func(id raft.ServerID) int { return int(id) })...)
	s.answerRounds(before, 4, 5)
	s.wantStep(jointWith(ids...), jointAfterCatchUp,
		given("the leader was asked to change the voters from [1 2 3] to %v", ids).
			when("servers 4 and 5 acknowledge its whole log"))
	return s
}

func catchesUpFirst(t *T) {
	const property = "Changes: a new server must catch up before it becomes a voter (CONF-5)"
	s := t.startMember()
	s.lead(2)
	s.submit("x=1")
	s.confirm(s.last(), 2)
	s.beginChange(5, 1, 4, 4) // server 4 is named twice, but must get only one vote
	s.wantStep(voters(1, 2, 3), property,
		given("the voters are [1 2 3], and servers 4 and 5 have not caught up yet").when("the leader is asked to change the voters to [1 4 5]"))
	s.answerRounds(s.last(), 4)
	s.ackShortened(1, 5)
	s.wantStep(voters(1, 2, 3), property,
		given("the leader has 2 entries, and was asked to change the voters to [1 4 5]").
			when("server 4 acknowledges both, but server 5 only the first"))
	s.submit("x=2")
	last := s.last()
	s.confirm(last, 4)
	t.wantSafe(s.commit() < last, "Commit rule: only voters count (CONF-2)",
		given("the voters are [1 2 3], and server 4 is catching up").
			when("only server 4 acknowledges entry %v", last).
			compare(s.notCommitted(last)))
	s.confirm(last, 2)
	t.Want(s.commit() == last, "Changes: the old voters must keep committing while new servers catch up (CONF-5)",
		given("the voters are [1 2 3], and server 5 is catching up").
			when("server 2 acknowledges entry %v", last).
			compare(s.commitIs(last)))
	s.answerRounds(last, 4, 5)
	s.wantStep(jointWith(1, 4, 5), jointAfterCatchUp,
		given("the leader was asked to change the voters from [1 2 3] to [5 1 4 4], which means [1 4 5]").
			when("servers 4 and 5 acknowledge its whole log"))

	s = t.startMember()
	s.lead(2)
	s.beginChange(1, 2, 3, 5)
	err := s.change(1, 2, 3, 4)
	t.Want(err == nil,
		"Changes: a request for different voters must replace a change that is still waiting for its new servers (CONF-5)",
		given("the leader is waiting for server 5, which never replies").
			when("it is asked to add server 4 instead").
			got("%v", errorOf(err)).
			want("it accepts the request"))
	s.answerRounds(1, 2, 4)
	c := s.node.Configuration()
	t.Want(slices.Contains(c.Voters, 4), "Changes: a leader must wait only for the new servers to catch up (CONF-5)",
		given("the leader was asked to add server 4 instead of server 5, and voter 3 is down").
			when("server 4 catches up").
			got("the leader still uses %v", describeVoters(c.Voters, c.OldVoters)).
			want("a configuration that includes server 4"))
}

func catchesUpUnderLoad(t *T) {
	joins := func(property, why string, afterCommand func(*scriptedServer)) {
		s := t.startMember()
		s.lead(2)
		s.beginChange(1, 2, 3, 4)
		for i := 0; !slices.Contains(s.node.Configuration().Voters, 4); i++ {
			t.Want(i < 20, property,
				given("the leader was asked to add server 4, and %v", why).
					when("for 20 commands, server 4 always has all but the newest entry").
					got("server 4 is still not a voter").
					want("the change has begun"))
			before := s.last()
			s.awaitWholeLog(4)
			s.submit(fmt.Sprint("x=", i))
			afterCommand(s)
			s.confirm(before, 4)
			s.confirm(before+1, 2)
		}
	}
	joins("Liveness: a new server need not reach the end of a log that keeps growing (CONF-5)", "clients keep writing", func(*scriptedServer) {})
	joins("Liveness: a repeated request must not move the index that a new server must reach (CONF-5)",
		"clients keep writing while an operator keeps asking for the same voters", func(s *scriptedServer) {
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
	s.wantStep(voters(1, 2, 3), "Changes: a new server must catch up to where the log ended when it was requested (CONF-5)",
		given("the leader was asked to add server 5 when its log had 1 entry, and to add server 4 instead when it had 4").
			when("server 4 acknowledges only entry 1"))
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
	t.Want(!slices.Contains(c.Voters, 4),
		"Changes: a request for the current voters must cancel a change that is still waiting (CONF-5)",
		given("the leader was asked for the voters [1 2 3 4], and then for [1 2 3] again").
			when("server 4 catches up").
			got("it uses %v", describeVoters(c.Voters, c.OldVoters)).
			want("it uses the voters [1 2 3]"))

	for _, otherChange := range []bool{true, false} {
		forgetsChange(t, otherChange, func(s *scriptedServer) { s.heartbeat(2, s.term()+1) })
		forgetsChange(t, otherChange, func(s *scriptedServer) {
			s.stopsLeading(stepsDownAlone, "no follower replies", func() {})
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
	want, follower, why := voters(1, 2, 3), 2, "server 1 was asked to add server 4, but stepped down before that server caught up"
	if term, log := s.term()+1, s.log(); otherChange {
		want, follower, why = jointWith(1, 5), 5, why+"; another leader has since begun a different change"
		s.replicate(2, term, len(log), log[len(log)-1], len(log)+1, emptyEntry(term, 0), configurationEntry(term, want))
		s.win(2, 5)
	} else {
		s.win(2)
	}
	s.heartbeatTimeout()
	s.ackUpTo(4, s.last()) // only a leader that still sends to server 4 gets a reply
	s.answerRounds(s.last(), follower)
	s.wantStep(want, "Changes: a leader that steps down must forget a change that is not in its log yet (CONF-4)",
		given("%s", why).when("server 1 is elected again, and its followers reply"))
}

const jointAfterCatchUp = "Changes: once the new servers have caught up, the leader must append the joint configuration and use it (CONF-1, CONF-5)"

const newAfterJoint = "Changes: the leader must append the new configuration once the joint one is committed (CONF-3)"

func twoEntries(t *T) {
	s := t.leaderInJoint(1, 4, 5)
	joint := s.last()
	s.answerRounds(joint, 4)
	s.wantStep(jointWith(1, 4, 5), "Changes: the leader must keep the joint configuration until it is committed (CONF-3)",
		given("the leader has appended the joint configuration; "+jointVoters).
			when("server 4 acknowledges it, but none of the other old voters does"))
	s.confirm(joint, 2)
	s.heartbeatTimeout()
	s.wantStep(voters(1, 4, 5), newAfterJoint,
		given("the leader has appended the joint configuration; "+jointVoters).
			when("majorities of both the old and the new voters acknowledge it"))
	s.answerRounds(joint+1, 5)
	t.Want(s.commit() == joint+1, "Commit rule: the new configuration needs only a majority of the new voters (CONF-1)",
		given("the leader has appended the new voters [1 4 5] as entry %v", joint+1).
			when("server 5 acknowledges that entry").
			compare(s.commitIs(joint+1)))
	t.Want(s.last() == joint+1 && s.leads(),
		"Changes: a change takes exactly two entries, and a leader that is still a voter stays in office (CONF-3)",
		given("the joint configuration is entry %v", joint).
			when("the new voters [1 4 5] are committed").
			compare(equal("its last index", s.last(), joint+1), s.roleIs("leader")))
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
	s.wantStep(voters(1, 4, 5), "Changes: a removed server must catch up before it becomes a voter again (CONF-5)",
		given("server 3 has been removed, and lacks the leader's last entry").
			when("the leader is asked to change the voters to [1 3 4]"))
	s.answerRounds(s.last(), 3)
	s.wantStep(raft.Configuration{Voters: []raft.ServerID{1, 3, 4}, OldVoters: []raft.ServerID{1, 4, 5}},
		oldVoters.property,
		given("the leader has changed the voters to [1 4 5], and was then asked for [1 3 4]").
			when("server 3 catches up"))
}

// changesUnderLoad checks that a change completes although there is always an uncommitted command at the
// end of the log.
func changesUnderLoad(t *T) {
	s := t.startMember()
	s.lead(2)
	s.submit("x=0")
	err := s.change(1, 2)
	t.Want(err == nil, "Liveness: an uncommitted command must not delay a change (CONF-4)",
		s.lastStep.got("%v", errorOf(err)).want("it accepts the request"))
	for i := 0; ; i++ {
		c := s.node.Configuration()
		if len(c.Voters) == 2 && len(c.OldVoters) == 0 {
			return
		}
		t.Want(i < 10, "Liveness: a change must wait only for its own entries, not for the end of a growing log (CONF-3)",
			given("the leader was asked for the voters [1 2], and clients keep writing").
				when("for ten commands, server 2 always has all but the newest entry").
				got("it still uses %v", describeVoters(c.Voters, c.OldVoters)).
				want("it uses the voters [1 2]"))
		before := s.last()
		s.awaitWholeLog(2)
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
		s.wantStep(voters(1, 4, 5), "Changes: a new leader must finish a change that an earlier leader began (CONF-3)",
			given("server 1 has become the leader in a joint configuration; "+jointVoters).when("both majorities acknowledge its log"))
	}
}

func oneChangeAtATime(t *T) {
	// A server does harm if it is in the middle of a change, or does not lead, and appends a configuration.
	refuses := func(s *scriptedServer, property, why string, ids ...int) {
		last, canChange := s.last(), s.leads() && s.node.Configuration().Index <= s.commit()
		err := s.change(ids...)
		t.wantBoth(canChange || s.last() == last, err != nil && s.last() == last, property,
			given("%v", why).
				when("it is asked to change the voters to %v", ids).
				compare(
					unless(err != nil, errorOf(err), "it returns an error"),
					equal("its last index", s.last(), last)))
	}
	s := t.startMember()
	refuses(s, "Changes: only the leader can change the voters", "server 1 is a follower", 1, 2)
	s.heartbeat(2, 1)
	err := s.change(1, 2)
	t.Want(s.askInstead == 2, "Changes: a follower's error must say who the leader is",
		given("server 1 is following server 2").
			when("it is asked to change the voters").
			got("%v", errorOf(err)).
			want("a *NotLeaderError that points to server 2"))
	s.lead(2)
	refuses(s, "Changes: a cluster needs at least one voter", "server 1 is the leader")
	refuses(s, "Changes: server IDs begin at 1", "server 1 is the leader", 1, 0)

	const property = "Changes: a leader must refuse a change until the previous one is fully committed (CONF-4)"
	s = t.leaderInJoint(1, 4, 5)
	refuses(s, property, "the leader's joint configuration is not committed yet", 1, 2)
	s.answerRounds(s.last(), 2, 4)
	refuses(s, property, "the leader's new configuration is not committed yet", 1, 4)
	s.confirm(s.last(), 4)
	s.beginChange(1, 4)

	s = t.startMember()
	s.append(2, 1, 0, 0, 1, 1)
	s.win(2)
	refuses(s, "Changes: a new leader must refuse a change until an entry from its own term is committed (CONF-4)",
		"server 1 is the leader of term 2, and only an entry of term 1 is committed", 1, 2)
	s.confirm(s.last(), 2)
	s.beginChange(1, 2)
}

func leaderLeaves(t *T) {
	const property = "Changes: a leader that removes itself must step down when the new configuration is committed, and no earlier (CONF-6)"
	leaving := given("the leader, server 1, is changing the voters from [1 2 3] to [2 4 5]")
	s := t.leaderInJoint(2, 4, 5)
	joint := s.last()
	s.confirm(joint, 2)
	t.wantSafe(s.commit() < joint, "Majorities: a leader counts itself only where it is a voter (CONF-2)",
		leaving.when("only server 2 acknowledges the joint configuration, entry %d", joint).compare(s.notCommitted(joint)))
	s.confirm(joint, 4)
	t.Want(s.leads(), property,
		leaving.when("the joint configuration is committed").got("it steps down").want("it remains the leader"))
	s.confirm(joint, 4)
	s.confirm(s.last(), 2)
	t.wantSafe(s.commit() < s.last(), "Majorities: a leader counts itself only where it is a voter (CONF-2)",
		leaving.when("only server 2 acknowledges its last entry, which should be the new configuration").compare(s.notCommitted(s.last())))
	t.Want(s.leads(), property,
		leaving.when("only server 2 acknowledges the new configuration").
			got("it steps down").
			want("it remains the leader"))
	term := s.term()
	s.confirm(s.last(), 4)
	for i := 0; s.leads(); i++ { // the leader can announce the commit before it steps down
		t.Want(i < maxRounds, property,
			leaving.when("servers 2 and 4 acknowledge the new configuration").
				got("it is still the leader three heartbeats later").
				want("it steps down"))
		s.confirm(s.last(), 2)
	}
	s.hasStoppedHeartbeats()
	t.Want(s.term() == term && !s.campaigns(), "Elections: a removed server must not disrupt the others (CONF-7)",
		given("server 1's removal is committed").
			when("it steps down, and later its election timer fires").
			compare(s.termIs(term), unless(false, "it asks for pre-votes", "it sends nothing")))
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

package judge

import (
	"fmt"

	"raftkv/rafttest"

	raft "raftkv/part8-membership"
)

// The checks of part 8 for the five decisions that need a majority: pre-vote, election, quorum check,
// commit and read. The old voters are 1, 2 and 3, and the new voters are 1, 4 and 5. Either group is a
// majority of all five servers, but a joint configuration needs a majority of each group.

// sides lists the old voters and the new voters, each without server 1.
var sides = [][]int{{2, 3}, {4, 5}}

func bothMajorities(decision string) string {
	return fmt.Sprintf("Joint consensus: %s needs a majority of the old voters and a majority of the new ones (CONF-2)", decision)
}

const jointVoters = "the old voters are [1 2 3] and the new voters are [1 4 5]"

// onlySide begins an account in which just one side of the joint configuration acts.
func onlySide(side []int, action string) occasion {
	return given(jointVoters).when("only %v %s", servers(side), action)
}

// followerInJoint returns a follower whose log has an uncommitted joint configuration.
func (t *T) followerInJoint() *scriptedServer {
	return t.startMember(configurationEntry(1, jointWith(1, 4, 5)))
}

func jointPreVote(t *T) {
	for i, side := range sides {
		s := t.followerInJoint()
		s.timeOut()
		for _, from := range side {
			s.answerPreVote(from, s.preVote, true)
		}
		s.staysInTerm(1, bothMajorities("a pre-vote"), onlySide(side, "grant server 1 their pre-votes"))
		s.answerPreVote(sides[1-i][0], s.preVote, true)
		s.is("candidate", given(jointVoters).when("a majority of each grants server 1 its pre-vote"))
	}

	s := t.startMember(configurationEntry(1, jointWith(1, 2, 3, 4)), configurationEntry(1, voters(1, 2, 3, 4)))
	s.timeOut()
	s.answerPreVote(2, s.preVote, true)
	s.answerPreVote(5, s.preVote, true)
	s.staysInTerm(1, "Majorities: a quorum is more than half of the voters, and only voters count (CONF-2)",
		given("the voters are [1 2 3 4]").when("servers 2 and 5 grant server 1 their pre-votes"))
}

func jointVotes(t *T) {
	for i, side := range sides {
		s := t.followerInJoint()
		s.campaign(2, 4)
		for _, from := range side {
			s.granted(from, s.term())
		}
		t.wantSafe(!s.leads(), bothMajorities("an election"),
			onlySide(side, "vote for server 1").got("it becomes the leader").want("it remains a candidate"))
		s.granted(sides[1-i][0], s.term())
		s.is("leader", given(jointVoters).when("a majority of each votes for server 1"))
	}
}

func jointQuorumCheck(t *T) {
	s := t.leaderOfStrayFollowers()
	s.keepsLeading(jointVoters+"; servers 2 and 4 reply, even if only with refusals", func() { s.answerAsStrays(2, 4) })
	for _, side := range sides {
		s = t.leaderOfStrayFollowers()
		s.stopsLeading(bothMajorities("the quorum check"), fmt.Sprintf("%s; only %v reply", jointVoters, servers(side)), func() { s.answerAsStrays(side...) })
	}
}

// leaderOfStrayFollowers returns a leader in a joint configuration whose log has the terms 1 3 5 7 9, while its
// followers have 1 2 4 6 8. They can refuse several heartbeats in a row, so the leader hears from them without
// committing anything, and the check does not depend on the student's commit rule.
func (t *T) leaderOfStrayFollowers() *scriptedServer {
	s := t.startMember(append([]raft.LogEntry{configurationEntry(1, jointWith(1, 4, 5))}, commands(3, 5, 7, 9)...)...)
	s.win(2, 4)
	return s
}

// answerAsStrays makes these followers of leaderOfStrayFollowers answer a heartbeat.
func (s *scriptedServer) answerAsStrays(followers ...int) {
	s.heartbeatTimeout()
	for _, from := range followers {
		request := s.request(from)
		if args, ok := request.(raft.AppendEntriesArgs); ok && args.PrevLogIndex > 1 && args.PrevLogTerm < args.Term {
			s.deliver(from, raft.AppendEntriesReply{
				Term: args.Term, AskedTerm: args.Term, PrevLogIndex: args.PrevLogIndex, Round: args.Round,
				ConflictTerm: args.PrevLogTerm - 1, ConflictIndex: args.PrevLogIndex,
			})
		} else {
			s.accept(from, request)
		}
	}
}

func jointCommit(t *T) {
	for i, side := range sides {
		s := t.followerInJoint()
		s.win(2, 4)
		last := s.last()
		s.confirm(last, side...)
		t.wantSafe(s.commit() == 0, bothMajorities("a commit"),
			onlySide(side, fmt.Sprint("acknowledge server 1's entry ", last)).compare(s.commitIs(0)))
		s.confirm(last, sides[1-i][0])
		t.Want(s.commit() == last, "Commit rule: both majorities are enough (CONF-2)",
			given(jointVoters).when("a majority of each acknowledges entry %d", last).compare(s.commitIs(last)))
	}

	s := t.followerInJoint()
	s.win(2, 4)
	s.ackShortened(1, 2, 4)
	t.wantSafe(s.commit() == 0, ownTermOnly,
		given("server 1 is the leader of term %v in a joint configuration, and its entry 1 is from term 1", s.term()).
			when("both majorities reply with MatchIndex=1").
			compare(s.commitIs(0)))
}

// nestedCommit has changes that only add servers, or only remove servers. Even then, a majority of one
// set of voters need not be a majority of the other.
func nestedCommit(t *T) {
	three, five := []raft.ServerID{1, 2, 3}, []raft.ServerID{1, 2, 3, 4, 5}
	for _, c := range []raft.Configuration{{OldVoters: three, Voters: five}, {OldVoters: five, Voters: three}} {
		for _, side := range [][]int{{2}, {4, 5}} {
			t.arguments(false, numbers(c.OldVoters)...)
			s := t.startFromDisk(5, raft.PersistentState{CurrentTerm: 1, Entries: []raft.LogEntry{configurationEntry(1, c)}})
			s.win(2, 4)
			s.confirm(s.last(), side...)
			t.wantSafe(s.commit() == 0, bothMajorities("a commit"),
				given("the leader, server 1, uses %v", describeConfiguration(c)).
					when("entry %v is acknowledged only by %v", s.last(), servers(side)).
					compare(s.commitIs(0)))
		}
	}
}

func jointReads(t *T) {
	for i, side := range sides {
		s := t.leaderInJoint(1, 4, 5)
		read := s.read()
		s.answerRounds(s.last(), side...) // one side cannot commit the joint configuration, so it stays in force
		t.wantSafe(!s.readAllowed(read), bothMajorities("a read"),
			onlySide(side, "reply to server 1 after a read has arrived").compare(stillWaits(read)))
		for range maxRounds {
			s.confirm(s.last(), side[0], sides[1-i][0])
		}
		s.hasReadIndex(read, 1, "majorities of both the old and the new voters reply")
	}
}

// changeInPartition puts the leader and two new servers on one side of a partition, and asks the leader
// to replace the other two voters with the new servers. The other two voters elect a leader and commit a
// write, so the old leader's side must commit nothing.
func changeInPartition(t *T) {
	c := t.services(5, 1, 2, 3)
	a, b := c.Client(), c.Client()
	a.Put("x", "old")
	old := c.WaitForLeader()
	var left []*rafttest.Server
	for _, s := range c.Servers()[:3] {
		if s != old {
			left = append(left, s)
			c.Cut(s, old)
			c.Cut(s, c.Server(4))
			c.Cut(s, c.Server(5))
		}
	}
	_ = old.ChangeConfiguration(old.ID(), 4, 5) // other checks test whether the leader accepts the change
	c.RunUntil(func() bool { return left[0].Status().State == "leader" || left[1].Status().State == "leader" })
	b.AskFirst(left[0])
	b.Put("x", "new")
	c.Heal()
	c.Expect("x", "new")
}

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

func onlySide(side []int, did string) string {
	return fmt.Sprintf("the old voters are 1 2 3 and the new ones 1 4 5; besides server 1, only the servers %v %s", side, did)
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
		s.staysInTerm(1, bothMajorities("a pre-vote"), onlySide(side, "have said yes"))
		s.answerPreVote(sides[1-i][0], s.preVote, true)
		s.is("candidate", "both majorities have said yes to its pre-vote")
	}

	s := t.startMember(configurationEntry(1, jointWith(1, 2, 3, 4)), configurationEntry(1, voters(1, 2, 3, 4)))
	s.timeOut()
	s.answerPreVote(2, s.preVote, true)
	s.answerPreVote(5, s.preVote, true)
	s.staysInTerm(1, "Majorities: more than half of the voters, and only voters count (CONF-2)", "two of its four voters have said yes; server 5 is not a voter")
}

func jointVotes(t *T) {
	for i, side := range sides {
		s := t.followerInJoint()
		s.campaign(2, 4)
		for _, from := range side {
			s.granted(from, s.term())
		}
		t.wantSafe(!s.leads(), bothMajorities("an election"), "%s, and server 1 leads", onlySide(side, "have voted for it"))
		s.granted(sides[1-i][0], s.term())
		s.is("leader", "both majorities have voted for it")
	}
}

func jointQuorumCheck(t *T) {
	s := t.leaderOfStrayFollowers()
	s.keepsLeading("both majorities answer", func() { s.answerAsStrays(2, 4) })
	for _, side := range sides {
		s = t.leaderOfStrayFollowers()
		s.stopsLeading(bothMajorities("the quorum check"), onlySide(side, "answer"), func() { s.answerAsStrays(side...) })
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
		t.wantSafe(s.commit() == 0, bothMajorities("a commit"), "%s, and commitIndex is %d", onlySide(side, fmt.Sprint("have entry ", last)), s.commit())
		s.confirm(last, sides[1-i][0])
		t.Want(s.commit() == last, "Commit rule: both majorities are enough (CONF-2)", "both majorities have entry %d, and commitIndex is %d", last, s.commit())
	}

	s := t.followerInJoint()
	s.win(2, 4)
	s.ackShortened(1, 2, 4)
	t.wantSafe(s.commit() == 0, "Commit rule: copies of an older term's entry commit nothing (§5.4.2, Figure 8)",
		"server 1 leads term %d; both majorities have only entry 1 of term 1, and commitIndex is %d", s.term(), s.commit())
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
			t.wantSafe(s.commit() == 0, bothMajorities("a commit"), "server 1 uses %s; only it and the servers %v have entry %d, and commitIndex is %d", describeConfiguration(c), side, s.last(), s.commit())
		}
	}
}

func jointReads(t *T) {
	for i, side := range sides {
		s := t.leaderInJoint(1, 4, 5)
		read := s.read()
		s.answerRounds(s.last(), side...) // one side cannot commit the joint configuration, so it stays in force
		t.wantSafe(!s.readAllowed(read), bothMajorities("a read"), "%s, and the read has its read index", onlySide(side, "have answered"))
		for range maxRounds {
			s.confirm(s.last(), side[0], sides[1-i][0])
		}
		s.hasReadIndex(read, 1, "both majorities have answered")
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

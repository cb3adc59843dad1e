package rafttest

import "raftkv/internal/parttest"

// The rules in this file hold only in the tests of the course's parts. The chapters demand them, but
// another Raft need not show its timers, or tell who leads.

// checkPartStep checks a step that has taken s from the status was to its present status. extended says
// that a message has made the log longer.
func (c *Cluster) checkPartStep(s *Server, was Status, extended bool, e Effects) {
	if !parttest.Running() {
		return
	}
	now := s.status
	voted := now.VotedFor != 0 && now.VotedFor != s.id && (now.VotedFor != was.VotedFor || now.Term != was.Term)
	if voted && e.ElectionTimer != RestartTimer {
		c.t.Helper()
		c.fail("A vote restarts the election timer (FOL-2): %v has voted for server %d, but its old timer still runs, so it can disturb that election", s, now.VotedFor)
	}
	if extended && now.State == "follower" && (e.ElectionTimer != RestartTimer || now.LeaderID == 0) {
		c.t.Helper()
		c.fail("Entries and snapshots count as heartbeats (FOL-2): %v has taken some, so it must restart its election timer and follow their sender", s)
	}
	if _, hasLog := s.node.(LogNode); hasLog && now.State == leader && (len(s.log) == 0 || s.log[len(s.log)-1].Term != now.Term) {
		c.t.Helper()
		c.fail("A leader begins its term with an empty entry: %v leads term %d, but has no entry of that term, so it cannot commit the older entries", s, now.Term)
	}
	known := c.check.leaderOf[now.Term] // it is 0 also if the leader has crashed in its first step
	if now.LeaderID != known && (now.State == leader || now.LeaderID != 0 && (known != 0 || now.State == "candidate")) {
		c.t.Helper()
		c.fail("A server knows who leads: %v is a %s of term %d, and its leaderID is %d. Set leaderID in each change of the state or the term",
			s, now.State, now.Term, now.LeaderID)
	}
}

// checkPartIsSteady checks a cluster that l has led for seconds. Before that, l had received heard messages.
func (c *Cluster) checkPartIsSteady(l *Server, heard int) {
	c.t.Helper()
	if !parttest.Running() {
		return
	}
	if l.received == heard {
		c.fail("Every request gets a reply: %v has sent heartbeats for seconds, and no follower has replied", l)
	}
	for _, s := range c.servers {
		if s.status.LeaderID != l.id {
			c.fail("A server knows who leads: %v has had heartbeats from %v, but its leaderID is %d", s, l, s.status.LeaderID)
		}
	}
}

package rafttest

import "time"

// Strict returns a [Start] whose clusters also check the rules that the chapters of the course demand.
// For example, a vote restarts the election timer, a leader begins its term with an empty entry, and a
// cluster of one server works. Another Raft can be correct without them. The parts use it like this:
//
//	rafttest.Conformance(t, rafttest.Strict(part3.NewNode))
func Strict[ID ~uint64, D any, N Node](start Start[ID, D, N]) Start[ID, D, N] {
	return func(id ID, peers []ID, disk *D) (N, Effects) {
		node, effects := start(id, peers, disk)
		effects.strict = true
		return node, effects
	}
}

// checkPartStep checks the rules that only the chapters demand (see Strict), after one step of the server s.
// was is the status of s before the step, and e has the step's effects. extended is true if the step has
// handled a message that made the log longer.
func (c *Cluster) checkPartStep(s *Server, was Status, extended bool, e Effects) {
	c.checkPartTimer(s, was, extended, e.ElectionTimer == RestartTimer)
	c.checkPartLeaderID(s)
	now := s.status
	if now.State != leader {
		return
	}
	if _, hasLog := s.Node().(LogNode); hasLog && (len(s.log()) == 0 || s.log()[len(s.log())-1].Term != now.Term) {
		c.t.Helper()
		c.fail("A leader begins its term with an empty entry: %v leads term %d, but has no entry of that term, so it cannot commit the older entries", s, now.Term)
	}
	if s.configuration.Index == 0 { // after a change, the voters of an earlier step can count
		c.checkPartLeader(s, was)
	}
}

// checkPartTimer checks that a step has restarted the election timer if it gave a vote or took entries.
func (c *Cluster) checkPartTimer(s *Server, was Status, extended, restarted bool) {
	now := s.status
	voted := now.VotedFor != 0 && now.VotedFor != s.id && (now.VotedFor != was.VotedFor || now.Term != was.Term)
	if voted && !restarted {
		c.t.Helper()
		c.fail("A vote restarts the election timer (FOL-2): %v has voted for server %d, but its old timer still runs, so it can disturb that election", s, now.VotedFor)
	}
	if extended && now.State == "follower" && (!restarted || now.LeaderID == 0) {
		c.t.Helper()
		c.fail("Entries and snapshots count as heartbeats (FOL-2): %v has taken some, so it must restart its election timer and follow their sender", s)
	}
}

// checkPartLeaderID checks the leaderID of s. A leader names itself. Another server names the leader of its term, or none.
func (c *Cluster) checkPartLeaderID(s *Server) {
	now := s.status
	known := c.check.leaderOf[now.Term]
	// If known is 0, a follower can still be right: its leader can have crashed in its first step, unseen by the cluster.
	canBeRight := now.LeaderID == 0 || known == 0 && now.State != "candidate"
	if now.LeaderID != known && (now.State == leader || !canBeRight) {
		c.t.Helper()
		c.fail("A server knows who leads: %v is a %s of term %d, and its leaderID is %d. Set leaderID in each change of the state or the term",
			s, now.State, now.Term, now.LeaderID)
	}
}

// progressNode is a node of part 2 or later, which tells a leader's nextIndex and matchIndex.
type progressNode interface {
	Progress(peer int) (next, match int, ok bool)
}

// checkPartLeader checks that the leader s has won with a majority, and commits what a majority has.
func (c *Cluster) checkPartLeader(s *Server, was Status) {
	now, voters := s.status, s.configuration.Voters
	elects := func(voter *Server) bool { return c.check.voteOf[ballot{voter.id, now.Term}] == s.id }
	if was.State != leader && !c.majority(voters, elects) {
		c.t.Helper()
		c.failHarm(broke("A leader needs a majority (CAN-2)", "%v leads term %d, but only %d of %d servers have voted for it in that term", s, now.Term, c.count(voters, elects), len(voters)).
			want("it remains a candidate"))
	}
	node, ok := s.Node().(progressNode)
	if !ok {
		return
	}
	for n := now.CommitIndex + 1; n <= len(s.log()); n++ {
		has := func(peer *Server) bool { _, match, _ := node.Progress(peer.id); return peer == s || match >= n }
		if !c.majority(voters, has) {
			return
		}
		if s.log()[n-1].Term == now.Term {
			c.t.Helper()
			c.fail("A majority is enough (LEAD-4): %v knows that %d of %d servers have entry %d of its own term, but its commitIndex is %d",
				s, c.count(voters, has), len(voters), n, now.CommitIndex)
		}
	}
}

// playPartVotes lets a candidate of five servers hear one voter in each term, and each request twice. It
// must neither add up the votes of several terms, nor count a copy.
func playPartVotes(c *Cluster) {
	candidate := c.servers[0]
	for _, voter := range c.servers[1:3] {
		c.stand(candidate, voter)
		for _, w := range c.Waiting() {
			c.DoubleMessage(w.Number)
		}
		c.RunFor(moment)
	}
	c.repair()
	c.CheckSingleLeader()
}

// checkPartIsSteady checks a cluster that l has led for seconds. Before that, l had received heard messages.
func (c *Cluster) checkPartIsSteady(l *Server, heard int) {
	c.t.Helper()
	if !c.strict {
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
	if _, ok := l.Node().(ContactNode); ok {
		c.checkPartContact(l)
	}
}

// checkPartContact checks that the leader l stays exactly as long as a majority answers it.
func (c *Cluster) checkPartContact(l *Server) {
	c.t.Helper()
	term, lonely := l.status.Term, c.Others(l)[0]
	c.Cut(l, lonely)
	if c.try(time.Second, func() bool { return lonely.status.Term > term || l.status.State != leader }) {
		c.fail("A working leader stays (PV-1, PV-2): only %v cannot hear %v, which has a majority, but the leadership of term %d ends. "+
			"A server that hears a leader ignores requests for votes", lonely, l, term)
	}
	c.CutOneWay(c.Others(l)[1], l)
	if !c.try(2*ElectionTimeout+MaxDelay, func() bool { return l.status.State != leader }) {
		c.fail("A leader without a majority steps down (PV-3): %v has had no reply for two election timeouts, and still leads", l)
	}
}

// checkPartMayWait checks a request that its server has not answered yet.
func (c *Cluster) checkPartMayWait(at *delivery) {
	s, p := at.server, at.place
	switch n := len(s.bulk().applied); {
	case !c.strict:
	case p.index == 0 && s.status.State == leader:
		at.readLimit = len(s.log())
	case p.index == 0 && n >= at.readLimit: // until then, a read that the server has confirmed as the leader can wait
		c.failRule(broke("Only the leader lets a client wait", "%v is a %s, and has not refused the request %q of %v", s, s.status.State, at.call, at.call.client).
			want("an immediate NotLeader"))
	case p.index != 0 && n >= p.index && s.bulk().applied[n-1].Term >= p.term:
		c.failRule(broke("Every wait ends", "%v has put the request %q of %v at index %d in term %d. It has applied that index, but has not answered. "+
			"If the entry is lost or a snapshot covers it, the answer is FailedCommit",
			s, at.call, at.call.client, p.index, p.term).
			want("a result, or FailedCommit"))
	}
}

// checkPartAnswer checks the answer that a server has ready for a request in its log.
func (c *Cluster) checkPartAnswer(at *delivery, answer Answer) {
	s, p := at.server, at.place
	switch {
	case !c.strict || p.index == 0:
	case answer.Result == FailedCommit && s.status.State == leader && s.status.Term == p.term:
		c.failRule(broke("A leader's own entries are not lost", "%v still leads term %d, and has the request %q of %v as entry %d, but answers FailedCommit",
			s, p.term, at.call, at.call.client, p.index).
			want("the request waits for its entry"))
	case (answer.Result == OK || answer.Result == Duplicate) && !at.call.Committed():
		c.failHarm(broke("Only committed commands get a result", "%v answers the request %q of %v with %v, but its entry %d of term %d is not committed",
			s, at.call, at.call.client, answer, p.index, p.term).
			want("no result until the entry is committed"))
	}
}

// longestLog is twice the number of entries after which the servers of the parts take a snapshot.
const longestLog = 10

// checkPartLogsAreShort checks a cluster whose servers have applied all entries.
func (c *Cluster) checkPartLogsAreShort() {
	c.t.Helper()
	c.RunFor(moment)
	for _, s := range c.members() {
		if s.compacting && len(c.tasks) > 0 {
			continue // other clients have written since, and the server is about to compact their entries
		}
		if _, ok := s.Node().(CompactNode); ok && c.strict && len(s.bulk().applied)-s.snapshot >= longestLog {
			c.fail("Snapshots keep the log short: %v has applied %d entries, but its snapshot covers only %d", s, len(s.bulk().applied), s.snapshot)
		}
	}
}

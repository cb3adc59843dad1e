package rafttest

import "time"

// The stories in this file steer a run to a state that chance rarely reaches. See script.go.

func playSteady(start func(n int) *Cluster) {
	c := start(3)
	c.CheckSingleLeader()
	c.RunFor(time.Second)
	l := c.CheckSingleLeader()
	term, heard := l.status.Term, l.received
	for _, s := range c.servers {
		if c.try(time.Second, func() bool { return s.status.Term > term }) {
			c.fail("Heartbeats prevent elections (LEAD-1, FOL-2): %v led term %d and nothing has failed, but %v has reached term %d. "+
				"A leader sends heartbeats again and again, and each of them restarts the election timer of its receiver", l, term, s, s.status.Term)
		}
	}
	c.checkPartIsSteady(l, heard)
}

// askForVote lets a candidate ask the voter, and returns in the step in which the voter votes.
func (c *Cluster) askForVote(candidate, voter *Server) bool {
	term := voter.status.Term
	c.connectOnly(candidate, voter)
	c.letTimeOut(candidate)
	return c.try(2*time.Second, func() bool { return voter.status.Term > term && voter.status.VotedFor == candidate.id })
}

// playLateVotes delivers a vote when its candidate is in the next term, which another server has won.
func playLateVotes(start func(n int) *Cluster) {
	c := start(3)
	voter, rest := c.cast()
	first, second := rest[0], rest[1]
	c.hold(voter)
	if c.askForVote(first, voter) {
		c.RunFor(Tick)
		c.connectOnly()
		c.hold(nil)
		c.try(2*time.Second, func() bool { return first.status.Term > voter.status.Term })
		c.elect(second, voter)
	}
	c.repair()
	c.CheckSingleLeader()
}

// playSavedVote restarts a voter between two candidates of one term.
func playSavedVote(start func(n int) *Cluster) {
	c := start(3)
	voter, rest := c.cast()
	if c.askForVote(rest[0], voter) {
		c.connectOnly()
		c.Crash(voter)
		c.RunFor(moment)
		c.Restart(voter)
		c.elect(rest[1], voter)
	}
	c.repair()
	c.CheckSingleLeader()
}

// playReplyTerm lets a leader, and then a candidate, learn of a newer term only from replies. In other
// runs a request soon tells them, too, which hides that they ignore the term of a reply.
func playReplyTerm(start func(n int) *Cluster) {
	c := start(3)
	old, rest := c.cast()
	c.elect(rest[0], rest[1])
	c.checkReplyTerm(old, rest[1])
	c.CheckSingleLeader()

	c = start(3)
	_, rest = c.cast()
	c.connectOnly()
	c.letTimeOut(rest[1])
	c.try(4*time.Second, func() bool { return rest[1].status.Term > rest[0].status.Term+2*enoughReplies })
	c.checkReplyTerm(rest[0], rest[1])
	c.CheckSingleLeader()
}

// enoughReplies is how many replies a server must ignore to fail. A correct Raft can miss a reply, for
// example one that arrives just after a timeout.
const enoughReplies = 3

// checkReplyTerm lets s talk to a peer that only answers. Then it repairs the cluster.
func (c *Cluster) checkReplyTerm(s, peer *Server) {
	c.connectOnly()
	c.letTimeOut()
	c.RunFor(moment) // older messages get lost
	c.connectOnly(s, peer)
	c.letTimeOut(s)
	before, newer := s.received, peer.status.Term
	c.try(3*time.Second, func() bool { return s.status.Term >= newer || s.received-before > enoughReplies })
	if s.status.Term < newer && s.received-before > enoughReplies {
		c.fail("A reply's term counts (ALL-2): %v is still a %s of term %d after %d replies from %v, which is in term %d. "+
			"Put currentTerm into every reply. If a reply has a newer term, take that term and become a follower",
			s, s.status.State, s.status.Term, s.received-before, peer, newer)
	}
	c.repair()
}

// playFigure8 is Figure 8 of the paper, with three servers.
func playFigure8(start func(n int) *Cluster) {
	c := start(3)
	first, rest := c.cast()
	second, voter := rest[0], rest[1]
	c.connectOnly()
	first.Submit(c.command()) // (a) only the leader has the entry
	if c.elect(second, voter) {
		c.connectOnly()
		second.Submit(c.command()) // (b) another leader has another entry at this index
		c.RunFor(moment)
		if c.elect(first, voter) {
			c.RunFor(time.Second)  // (c) the first entry is on a majority, but that does not commit it
			c.elect(second, voter) // (d) because it can still be overwritten
		}
	}
	c.repair()
	c.checkKept()
}

// playSecondTerm lets a leader win again after its entries were overwritten. What a follower has
// confirmed in the first term must not count in the second, whether the reply was on time or is late.
func playSecondTerm(start func(n int) *Cluster) {
	for _, late := range []bool{false, true} {
		c := start(5)
		l, rest := c.cast()
		follower, others := rest[0], rest[1:]
		c.connectOnly(l, follower)
		c.letTimeOut(l)
		if late {
			c.hold(follower)
		}
		for range 8 { // more entries than the other leader will add
			l.Submit(c.command())
		}
		c.RunFor(3 * moment)
		c.hold(nil)
		if c.elect(others[0], others[1:]...) && c.tryCommit(others[0], 1) {
			c.connectOnly(c.servers...)
			c.try(2*time.Second, c.allEqual)
			if c.elect(l, others[1:]...) {
				c.connectOnly(l, others[1])
				l.Submit(c.command())
				c.RunFor(3 * moment)
				c.release()
			}
		}
		c.repair()
		c.checkKept()
	}
}

// playLateSnapshot needs no snapshots. But a Raft that takes one every few entries sends them here, to
// two followers that have missed a dozen commands. The numbers vary, so that the logs end at different
// distances from the latest snapshot.
func playLateSnapshot(start func(n int) *Cluster) {
	for i, later := range []int{1, 7, 1} {
		c := start(5)
		l, rest := c.cast()
		first, second := rest[2], rest[3]
		c.connectOnly(l, rest[0], rest[1])
		c.letTimeOut(l)
		c.tryCommit(l, 12+i)

		// The snapshot for the first follower stays in the network, and it gets another copy.
		c.connectOnly(l, rest[0], rest[1], first)
		c.hold(l)
		c.RunFor(2 * moment)
		c.hold(nil)
		if c.try(time.Second, func() bool { return first.snapshot > 0 }) && !c.forgets {
			c.Crash(first) // it must have saved the snapshot
			c.Restart(first)
		}
		c.tryCommit(l, later)
		c.RunFor(3 * moment)
		c.release()

		// The first follower passes its snapshot on. Or the old leader hears of the new term in the reply to one.
		elected := c.elect(first, rest[0], second)
		if i == 1 {
			c.checkReplyTerm(l, second)
		} else if elected {
			c.letTimeOut(c.servers...)
			c.Commit(c.command()) // the majority includes the second follower, so it must catch up
			c.RunFor(moment)
		}
		c.repair()
		c.checkKept()
	}
}

package drive

// The stories (test scenarios) in this file hold messages back for a long time. Some Rafts send
// nothing to a server while an earlier RPC to it is in flight. So these stories do not expect any
// progress until the held messages have been delivered.

// playSecondTerm makes a leader win again after its entries were overwritten. The replies to the
// requests of its first term must not count in its second term, whether they arrive on time or late.
func playSecondTerm(c *cluster) bool {
	l, rest := c.begin()
	follower, others := rest[0], rest[1:]
	late, refusals := c.seed%3 != 0, c.seed%3 == 2
	if c.seed%3 == 1 && c.seed > 1 {
		// The follower confirms about as many entries as the other leaders will add. So its nextIndex can be the
		// same in both terms, and only the term tells a late reply from a fresh one.
		c.connectOnly(l, follower)
		c.runOnlyClockOf(l)
		for range 2 + (c.seed/3-1)%3 {
			c.submit(l)
		}
		c.pass(10 * moment)
	}
	c.connectOnly()
	for range 8 { // more entries than the other leaders will add
		c.submit(l)
	}
	if refusals { // the term in these replies is newer than the request's, and older than the second term
		c.connectOnly(rest...)
		l.pace = 0
		c.commit(rest...)
	}
	c.connectOnly(l, follower)
	c.runOnlyClockOf(l)
	if late {
		c.holding("the messages of "+follower.String(), from(follower))
	}
	c.pass(10 * moment)
	reached := !l.life.asking // false if the leader holds its lock while it waits for the reply
	if reached {
		c.connectOnly(others...)
		c.resetMessagesAndClocks()
		l.pace, follower.pace = 0, 0
		c.tryCommit(60*moment, others...)
		c.connectOnly(c.servers...)
		c.resetMessagesAndClocks()
		reached = c.tryCommit(60*moment, c.servers...) != nil && c.elect(l, others...)
	}
	if reached {
		c.connectOnly(l, others[0])
		c.runOnlyClockOf(l)
		c.submit(l)
		c.pass(5 * moment)
		reached = c.release(anyMessage) || !late
		c.pass(5 * moment)
		c.electAndCommit(others[1], others[2], follower)
	}
	c.requireRecovery()
	return reached
}

// playLateSnapshot delivers a snapshot when the follower already has later entries or a later snapshot.
// Or it delivers the reply to a snapshot when the leader already has a later snapshot.
func playLateSnapshot(c *cluster) bool {
	l, rest := c.begin()
	follower, other := rest[0], rest[1]
	// grow commits at least n commands with only l and s connected. It tries to end with a command that
	// no snapshot covers.
	grow := func(s *server, n int) bool {
		c.connectOnly(l, s)
		c.resetMessagesAndClocks()
		without(rest, s)[0].pace = 0
		for i := 0; i < n || i < n+2 && len(c.committed)%c.snapshotEvery == 0; i++ {
			if c.tryCommit(20*moment, l, s) != l {
				return false
			}
		}
		return true
	}
	reached := grow(other, c.snapshotEvery+1)
	if reached {
		sender, partner, commands := l, follower, c.snapshotEvery+1
		switch c.seed % 4 {
		case 0:
			sender, partner = follower, other
		case 2:
			commands = 1
		}
		c.connectOnly(l, follower)
		c.runOnlyClockOf(l)
		c.holding("the messages of "+sender.String(), from(sender))
		c.pass(10 * moment)
		reached = !l.life.asking && grow(partner, commands)
		c.connectOnly()
		reached = c.release(anyMessage) && reached
		c.pass(5 * moment)
		if partner == follower {
			c.electAndCommit(follower, other)
		}
	}
	c.requireRecovery()
	return reached
}

package drive

// playSameCommand submits a command twice: before it is committed, after it is committed, or to the
// next leader. Two clients can send equal commands, so a Raft must not take the second for a retry.
func playSameCommand(c *cluster) bool {
	c.result.Found.Log = "" // the rules on logs identify an entry by its command
	l, rest := c.begin()
	term, refused := l.term, c.refused
	number := c.submit(l)
	if c.seed%3 != 0 {
		c.commit(c.servers...)
	}
	if c.seed%3 == 2 && c.indexOf[number] > 0 {
		c.connectOnly(rest...)
		l = c.commit(rest...)
		term = l.term
	}
	c.repeated = number
	c.submitNumber(l, number)
	c.requireRecovery()

	// A command can be lost if the leader changes, and then the run shows nothing.
	steady := func() bool { return l.leads && c.maxTerm == term && c.refused == refused }
	c.until(patience, func() bool { return c.timesApplied(number) >= 2 || !steady() })
	if times := c.timesApplied(number); times > 2 || times < 2 && steady() {
		c.failf("Each command gets an entry", "command %d was submitted twice, but is in %d of the applied entries. "+
			"Append every command, even if the log has an equal one; only the service can recognise a retry", number, times)
	}
	return steady()
}

// timesApplied returns how many of the applied entries hold a command.
func (c *cluster) timesApplied(number int) (times int) {
	for _, e := range c.committed {
		if e.command.number == number {
			times++
		}
	}
	return times
}

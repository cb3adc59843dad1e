package drive

import "time"

// The stories (test scenarios) in this file find a service that reuses the bytes of its last snapshot.

// readPastSnapshot makes enough Gets for a snapshot, if the service puts them into its log. It cannot wait for the
// snapshot, whose bytes may be the same as before.
func (k *clerk) readPastSnapshot() {
	const smallEntry = 40 // bytes
	for range maxRaftState / smallEntry {
		k.do(Get, "y")
	}
}

// playReadsAfterInstall lets a server install the leader's snapshot between two of its own, without executing a
// write. It then restarts from the second.
func playReadsAfterInstall(c *cluster) bool {
	l, _, b := c.beginService()
	behind := l.others()[0]
	b.readPastSnapshot()
	c.connectOnly(behind.others()...)
	b.reach(behind.others()...)
	behind.pace = 0
	b.do(Append, "x")
	before := behind.snapshotBytes()
	b.readPastSnapshot()
	c.endFaults()
	reached := c.until(time.Second, func() bool { return behind.snapshotBytes() != before })
	b.readPastSnapshot()
	behind.restart()
	c.makeLeader(behind)
	b.do(Get, "x")
	return reached
}

// playValueRestored undoes a write between two snapshots, so that they differ only in which requests are done.
// The write is retried after a restart.
func playValueRestored(c *cluster) bool {
	_, a, b := c.beginService()
	value := b.do(Put, "x").Value
	b.readPastSnapshot()
	reached := a.loseAnswer(Append, "x")
	b.do(Get, "x")
	b.beginWith(Put, "x", value)
	b.wait()
	b.readPastSnapshot()
	c.restartAll()
	c.endFaults()
	b.do(Get, "x")
	return reached
}

// playPausedSnapshot pauses the calls that carry a snapshot until the leader's service has taken a longer one.
func playPausedSnapshot(c *cluster) bool {
	l, _, b := c.beginService()
	behind := l.others()[0]
	c.connectOnly(behind.others()...)
	b.reach(behind.others()...)
	behind.pace = 0
	reached := c.writeUntilSnapshot(b, behind.others()...)
	c.pauseCalls(l, behind)
	c.after(5*time.Second, func() { c.resumeCalls() }) // some leaders make no progress until all their calls return
	reached = c.writeUntilSnapshot(b, behind.others()...) && reached
	c.endFaults()
	c.makeLeader(behind)
	b.do(Get, "x")
	return reached
}

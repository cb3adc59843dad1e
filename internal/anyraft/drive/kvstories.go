package drive

import (
	"slices"
	"time"
)

// ServiceCalm is the name of the first story of a key/value service.
const ServiceCalm = "kv-calm"

// ServiceStories are the stories (test scenarios) of a key/value service. In the stories that have
// Remark set, a request arrives after its call has returned. That cannot happen in the course's
// network, so by default their failures do not count.
var ServiceStories = []Story{
	serviceStory(ServiceCalm, "each call takes effect, also if it equals the one before", NeedsCommands, 1, playServiceCalm),
	serviceStory("kv-results", "each call returns the result and the error of the handout", NeedsCommands, 1, playResults),
	serviceStory("kv-lost-answer", "a retry after a lost answer is not executed again", NeedsCommands, 6, playLostAnswer),
	serviceStory("kv-two-entries", "a request that is in the log twice is executed once", NeedsCommands, 6, playTwoEntries),
	serviceStory("kv-overwritten", "a handler whose entry is overwritten confirms nothing", NeedsCommands, 6, playOverwritten),
	serviceStory("kv-gets", "a Get reads its own key, also across a change of leader", NeedsCommands, 6, playConcurrentGets),
	serviceStory("kv-old-leader", "a deposed leader answers no Get with an old value", NeedsCommands, 2, playOldRead),
	serviceStory("kv-restart", "a restart forgets no value and no request", NeedsDisk, 4, playRestart),
	serviceStory("kv-chaos", "the history is linearizable, whatever fails", NeedsCommands, 6, playServiceChaos),
	serviceStory("kv-snapshots", "a snapshot has all values, and knows which requests are done", NeedsSnapshots, 6, playServiceSnapshots),
	scriptedStory("kv-next-snapshot", "each snapshot has the current state, in bytes of its own", NeedsSnapshots, 3,
		playReadsAfterInstall, playValueRestored, playPausedSnapshot),
	serviceStory("kv-chaos-snaps", "the history is linearizable with snapshots, whatever fails", NeedsSnapshots, 6, playServiceChaos),
	pauseStory("kv-pauses", "an entry can be applied before its handler goes on", 4, playPauses),
	pauseStory("kv-chaos-pauses", "the history is linearizable if handlers pause, whatever fails", 2, playChaosWithPauses),
	lateStory("kv-late-write", "a late copy of an old write is not executed again", 2, playLateWrite),
	lateStory("kv-late-get", "a late Get does not make the service forget a newer request", 2, playLateGet),
	lateStory("kv-late-chaos", "the history is linearizable if old requests come again", 4, playLateChaos),
}

func serviceStory(name, title string, needs Need, seeds int, play func(*cluster) bool) Story {
	return raftStory(name, title, needs, seeds, play, 3)
}

func pauseStory(name, title string, seeds int, play func(*cluster) bool) Story {
	story := serviceStory(name, title, NeedsCommands, seeds, play)
	story.pauses = true
	return story
}

func lateStory(name, title string, seeds int, play func(*cluster) bool) Story {
	story := serviceStory(name, title, NeedsCommands, seeds, play)
	story.Remark = true
	return story
}

// beginService returns the leader and two clerks (clients). Each clerk has made one write, so their
// next requests have the same request number. That exposes handlers that compare only this number and
// not the clerk's id. If the first clerk sends no requests, beginService ends the process.
func (c *cluster) beginService() (l *server, a, b *clerk) {
	c.service.versions = map[string]uint64{}
	c.waitLeader(c.servers...)
	a, b = c.newClerk("A"), c.newClerk("B")
	if a.do(Append, "x").Copies == 0 {
		c.result.History.Unwritten = true
		c.exit()
	}
	b.do(Append, "x")
	c.pass(5 * moment)
	return c.waitLeader(c.servers...), a, b
}

// endFaults ends all faults and pauses, and waits until all calls have returned.
func (c *cluster) endFaults() {
	c.service.pausing = false
	c.heal()
	for _, k := range c.service.clerks {
		k.cutOff, k.rule = nil, passAll
	}
	for _, k := range c.service.clerks {
		if k != c.service.writer {
			k.wait()
		}
	}
}

// readAll ends a story by reading these keys. It tries to make each server the leader in turn, because
// a bug can leave the servers with different states.
func (c *cluster) readAll(k *clerk, keys ...string) {
	c.endFaults()
	for _, s := range append([]*server{c.waitLeader(c.servers...)}, c.waitLeader(c.servers...).others()...) {
		c.makeLeader(s)
		for _, key := range keys {
			k.do(Get, key)
		}
	}
}

// makeLeader tries to make s the leader.
func (c *cluster) makeLeader(s *server) {
	if leader(c.servers) != s {
		c.pass(5 * moment)
		c.elect(s, s.others()...)
		c.heal()
	}
}

// depose isolates a leader from the other servers and from clerk k, and returns the next leader.
func (c *cluster) depose(old *server, k *clerk) *server {
	c.connectOnly(old.others()...)
	k.reach(old.others()...)
	return c.waitLeader(old.others()...)
}

// loseAnswer starts a call, and drops the leader's response. The clerk then reaches no server, so it
// cannot retry until the story allows it. loseAnswer reports whether a response was dropped.
func (k *clerk) loseAnswer(method Method, key string) (lost bool) {
	k.rule = func(m *message) fate {
		if m.isRequest() || !m.from.leads {
			return pass
		}
		lost, k.cutOff = true, k.c.servers
		return drop
	}
	k.begin(method, key)
	k.c.until(5*time.Second, func() bool { return lost || k.idle() })
	k.rule = passAll
	return lost
}

func playServiceCalm(c *cluster) bool {
	c.service.faultless = true
	_, a, b := c.beginService()
	a.do(Get, "y")
	b.do(Get, "x")
	a.beginWith(Append, "x", a.do(Append, "x").Value)
	a.wait()
	a.do(Get, "x")
	b.do(Put, "x")
	for range 3 { // with versions, one of these two concurrent writes fails
		a.begin(Append, "x")
		b.begin(Append, "x")
		a.wait()
		b.wait()
		a.do(Get, "x")
	}
	c.service.faultless = false
	c.readAll(b, "x", "y")
	return true
}

// playResults makes one call for each rule that the handout states about results and versions.
// Then a clerk cannot reach any server for a while, and must keep trying.
func playResults(c *cluster) bool {
	c.service.faultless = true
	_, a, b := c.beginService()
	// In a service with versions, a Put succeeds only if it names the key's current version. The key "y"
	// never reaches version tooHigh, so a Put with that version must fail, even if it is delayed.
	const tooHigh = 10
	wrongPuts := func(versions ...uint64) {
		for _, version := range versions {
			if c.result.History.Versions {
				a.putWithVersion("y", version)
			}
			a.do(Get, "y")
		}
	}
	wrongPuts(tooHigh)
	a.do(Append, "y")
	wrongPuts(0, tooHigh)
	b.do(Put, "y")
	wrongPuts(1)

	c.service.faultless = false
	c.notef("for 5 s, %v reaches no server", a)
	a.reach()
	a.begin(Append, "y")
	c.pass(5 * time.Second)
	c.endFaults()
	b.do(Get, "y")
	return true
}

// playConcurrentGets lets three Gets of x wait in a deposed leader. Their entries are replaced by Gets
// of y, and a buggy service then answers a Get of x with the value of y. A service can match entries
// to handlers by index, by a counter of the server, or by the clerk's request number. The story makes
// several Gets of each key, so that two Gets collide with each of these methods.
func playConcurrentGets(c *cluster) bool {
	_, a, b := c.beginService()
	readers := []*clerk{a, c.newClerk("C"), c.newClerk("D")}
	b.do(Append, "y")
	for _, k := range slices.Concat(readers, readers[1:]) { // each clerk has then made two calls
		k.do(Get, "y")
	}
	c.pass(5 * moment)
	old := c.waitLeader(c.servers...)
	readX := func() bool {
		for _, k := range readers {
			k.reach(old)
			k.begin(Get, "x")
		}
		return c.until(time.Second, func() bool {
			return !slices.ContainsFunc(readers, func(k *clerk) bool { return !k.waitsIn(old) })
		})
	}
	readY := func(times int) {
		for range times {
			b.do(Get, "y")
		}
	}
	var reached bool
	switch c.seed % 3 {
	case 0: // the handlers begin to wait before the election
		c.connectOnly(old.others()...)
		reached = readX()
		c.depose(old, b)
		readY(12)
	case 1: // the handlers begin to wait just before their entries are replaced, so they do not time out
		c.depose(old, b)
		readY(12)
		reached = readX()
	case 2: // the old leader loses the handlers' entries, leads again, and reuses the indexes for new Gets
		c.depose(old, b)
		readY(1)
		reached = readX()
		c.heal()
		c.makeLeader(old)
		b.reach(c.servers...)
		readY(3)
	}
	c.endFaults()
	return reached
}

// playLostAnswer drops a response. Before the clerk retries, another clerk writes, and in some runs the
// leader changes.
func playLostAnswer(c *cluster) bool {
	l, a, b := c.beginService()
	method := []Method{Get, Append, Put}[c.seed%3]
	reached := a.loseAnswer(method, "x")
	if c.seed%2 == 0 {
		c.depose(l, b)
	}
	b.do(Get, "x")
	b.do(Append, "x")
	c.readAll(a, "x")
	return reached
}

// playTwoEntries lets a clerk retry while its first entry is on all servers, and not committed.
func playTwoEntries(c *cluster) bool {
	l, a, b := c.beginService()
	c.notef("no message of a follower reaches %v", l)
	c.rule = func(m *message) fate {
		if m.to == l {
			return drop
		}
		return pass
	}
	a.begin(Append, "x")
	reached := c.until(2*time.Second, func() bool { return a.waitsIn(l) })
	switch c.seed % 3 {
	case 0: // the retry goes to the same leader
		a.hangUp(l)
		reached = c.until(2*time.Second, func() bool { return a.waitsIn(l) }) && reached
	case 1: // the retry goes to the next leader
		c.pass(3 * moment)
		a.reach()
		c.depose(l, b)
		a.reach(l.others()...)
		a.wait()
	case 2: // the old leader learns that it is deposed, and tells the clerk
		c.pass(3 * moment)
		c.depose(l, b)
	}
	c.readAll(b, "x")
	return reached
}

// playOverwritten gives a request to a deposed leader. While the handler waits, that server learns that
// another clerk's entry is committed at the same index.
func playOverwritten(c *cluster) bool {
	old, a, b := c.beginService()
	c.depose(old, b)
	method := []Method{Get, Append, Append}[c.seed%3]
	if c.seed%2 == 0 {
		b.do(method, "y")
	} else {
		b.do(Append, "y")
	}
	a.reach(old)
	a.begin(method, "x")
	reached := c.until(2*time.Second, func() bool { return a.waitsIn(old) })
	c.readAll(b, "x", "y")
	return reached
}

func playOldRead(c *cluster) bool {
	old, a, b := c.beginService()
	a.do(Get, "x")
	c.depose(old, b)
	b.do(Append, "x")
	a.reach(old)
	a.begin(Get, "x")
	reached := old.leads
	c.pass(2 * time.Second)
	c.endFaults()
	b.do(Get, "x")
	return reached
}

// playRestart restarts all servers, so that they apply their logs again while a clerk's call is
// waiting.
func playRestart(c *cluster) bool {
	l, a, b := c.beginService()
	reached := c.seed%2 == 0 || a.loseAnswer(Append, "x")
	c.restartAll()
	if c.seed%2 == 0 { // a server that numbers its requests may now reuse numbers that are already in its log
		c.makeLeader(l)
		a.reach(c.waitLeader(c.servers...))
		a.begin([]Method{Get, Append}[c.seed/2%2], "y")
		c.until(2*time.Second, a.idle)
	}
	c.readAll(b, "x", "y")
	return reached
}

func (c *cluster) restartAll() {
	for _, s := range c.servers {
		s.crash()
	}
	c.heal()
}

// writeUntilSnapshot writes until each of these servers has saved a new snapshot, and reports whether
// they all have.
func (c *cluster) writeUntilSnapshot(k *clerk, group ...*server) bool {
	c.pass(5 * moment)
	before := map[*server]string{}
	for _, s := range group {
		before[s] = s.snapshotBytes()
	}
	for range 50 {
		if k.do(Put, "y"); !slices.ContainsFunc(group, func(s *server) bool { return s.snapshotBytes() == before[s] }) {
			return true
		}
	}
	return false
}

// playServiceSnapshots retries a request whose entry is only in a snapshot.
func playServiceSnapshots(c *cluster) (reached bool) {
	l, a, b := c.beginService()
	switch behind := l.others()[0]; c.seed % 3 {
	case 0: // all servers restart from their own snapshots
		reached = a.loseAnswer(Append, "x") && c.writeUntilSnapshot(b, c.servers...)
		c.restartAll()
	case 1: // a server gets the snapshot from the leader, and then becomes the leader
		c.connectOnly(behind.others()...)
		b.reach(behind.others()...)
		b.do(Append, "x")
		reached = a.loseAnswer(Append, "x") && c.writeUntilSnapshot(b, behind.others()...)
		b.reach(c.servers...)
		c.heal()
		b.do(Put, "y")
		c.pass(time.Second)
		c.makeLeader(behind)
	case 2: // the snapshot replaces the entry that a handler waits for
		c.depose(l, b)
		reached = c.writeUntilSnapshot(b, l.others()...)
		a.reach(l)
		a.begin(Append, "x")
		c.until(2*time.Second, func() bool { return a.waitsIn(l) })
	}
	c.readAll(b, "x", "y")
	return reached
}

func playServiceChaos(c *cluster) bool { return c.serviceChaos(func(*clerk) {}) }

func playLateChaos(c *cluster) bool {
	return c.serviceChaos(func(k *clerk) {
		if len(k.sent) == 0 || c.rng.IntN(4) > 0 {
			return
		}
		if m := k.sent[len(k.sent)-1-c.rng.IntN(min(len(k.sent), 8))]; k.copies[m].call.Returned > 0 {
			k.repeat(m, " comes again, and")
		}
	})
}

// serviceChaos lets three clerks make random calls while random faults begin and end. Each time that
// it chooses a clerk, it first passes that clerk to the callback named "also".
func (c *cluster) serviceChaos(also func(*clerk)) bool {
	_, a, b := c.beginService()
	clerks := []*clerk{a, b, c.newClerk("C")}
	for range 12 {
		c.randomFault()
		for range 2 + c.rng.IntN(12) {
			k := clerks[c.rng.IntN(len(clerks))]
			if also(k); k.idle() {
				k.begin([]Method{Get, Get, Get, Append, Append, Append, Append, Put}[c.rng.IntN(8)], []string{"x", "y"}[c.rng.IntN(2)])
			} else if c.rng.IntN(4) == 0 {
				k.hangUp(c.servers...)
			}
			c.pass(c.randomDuration(3 * moment))
		}
	}
	c.readAll(a, "x", "y")
	return true
}

// delay makes a call, and holds its first request to the leader back in the network. A retry gets
// through, so the call returns.
func (k *clerk) delay(method Method, key string) {
	k.rule = func(m *message) fate {
		if m.isRequest() && m.to.leads && len(k.held) == 0 {
			return hold
		}
		return pass
	}
	k.do(method, key)
	k.rule = passAll
}

// releaseLate delivers the requests that [clerk.delay] has held back, and reports whether there were
// any.
func (k *clerk) releaseLate() bool {
	for _, m := range k.held {
		k.repeat(m, ", held back until now,")
	}
	k.c.pass(10 * moment)
	return len(k.held) > 0
}

func playLateWrite(c *cluster) bool {
	_, a, b := c.beginService()
	a.delay([]Method{Put, Append}[c.seed%2], "x")
	a.do(Append, "x")
	a.do(Append, "x")
	reached := a.releaseLate()
	b.do(Get, "x")
	return reached
}

func playLateGet(c *cluster) bool {
	_, a, b := c.beginService()
	a.delay(Get, "x")
	reached := a.loseAnswer(Append, "x") && a.releaseLate()
	c.endFaults()
	b.do(Get, "x")
	return reached
}

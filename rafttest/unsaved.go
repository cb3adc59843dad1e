package rafttest

import "time"

// The scenes in this file end the story "crashes". Each crashes a server in the save on which its reply relies. If
// the reply has already left, another server acts on a promise that the restarted server has forgotten.

// playUnsavedEntry crashes a follower while it saves an entry that only the leader has. If the follower has already
// acknowledged the entry, the leader commits it without a majority.
func playUnsavedEntry(c *Cluster) {
	c.commitQuietly("x=1")
	c.RunFor(time.Second) // so that the followers have nothing left to save
	c.WaitQuiet()
	l := c.WaitForLeader()
	follower, other := c.Others(l)[0], c.Others(l)[1]
	c.Isolate(other)
	c.CrashInSave(follower)
	sub := l.Submit("x=2")
	if c.reach("a follower crashes while it saves an entry", c.restartAfterCrash(follower, l)) {
		c.letTimeOut(l)
		c.try(time.Second, sub.Committed)
	}
}

// playUnsavedVote crashes a server while it saves its vote. If it has already granted the vote, it votes again after
// its restart, and the term has two leaders. As in playSavedVote, the second request is sent first and is late.
func playUnsavedVote(c *Cluster) {
	voter, first, second := c.servers[0], c.servers[1], c.servers[2]
	rivals := c.stand(second, voter)
	c.holdInFlight(second, voter)
	rivals = rivals && len(c.held) > 0 && c.stand(first, voter) && first.status.Term == second.status.Term
	c.CrashInSave(voter)
	if c.reach("a server crashes while it saves its vote for one of two candidates", rivals && c.restartAfterCrash(voter, first)) {
		c.letTimeOut()
		c.RunFor(ElectionTimeout + moment) // after a start, a server can ignore candidates until then
		c.connectOnly(second, voter)
		c.release()
	}
}

// restartAfterCrash waits for s to crash in its save, and reports whether it did. It restarts s before a reply can
// arrive, so that the checks see what is really on its disk: a Raft may write inside the call, and use Effects.Save
// only for data that it can lose. The sender cannot repeat its request, but still gets a reply that has left.
func (c *Cluster) restartAfterCrash(s, sender *Server) bool {
	c.t.Helper()
	if !c.try(time.Second, func() bool { return !s.Running() }) {
		return false
	}
	// A Raft that defers its saves has shown its vote in an earlier step. It may forget a vote that it has not sent.
	// If it has sent the vote, the term gets two leaders, which fails the test anyway.
	delete(c.check.voteOf, ballot{s.id, s.status.Term})
	c.CutOneWay(sender, s)
	c.Restart(s)
	return true
}

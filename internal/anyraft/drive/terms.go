package drive

import "time"

// In the stories (test scenarios) of this file, a server can learn of a newer term only from replies.
// In all other stories a request soon tells it, too, which hides that it ignores the term of a reply.

const (
	replyTermRule   = "A reply's term counts"
	replyTermAdvice = "Put currentTerm into every reply. If a reply has a newer term, take that term and become a follower (Figure 2, all servers)"

	// enoughReplies is how many replies a server must ignore to fail. A correct Raft can miss a reply,
	// for example one that arrives just after a timeout.
	enoughReplies = 3
)

func playReplyTerm(c *cluster) bool {
	if c.seed%2 == 0 {
		return playCandidateHearsTerm(c)
	}
	return playLeaderHearsTerm(c)
}

// playLeaderHearsTerm lets a deposed leader reach a server of the next term. In a story with snapshots,
// that server is so far behind that the leader sends it a snapshot.
func playLeaderHearsTerm(c *cluster) bool {
	old, rest := c.begin()
	peer := rest[0]
	if c.snapshotEvery > 0 {
		c.connectOnly(old, rest[1])
		for range 2 * c.snapshotEvery {
			c.commit(old, rest[1])
		}
	}
	c.connectOnly(rest...)
	old.pace = 0
	c.waitLeader(rest...)
	term := old.term
	deposed := func() bool { return !old.leads || old.term > term }
	reached := !deposed() && peer.term > term
	if reached {
		replies := c.deliverOnlyReplies(old, peer, deposed)
		if replies >= enoughReplies && !deposed() {
			c.failf(replyTermRule, "%v still leads term %d after %d replies from %v, which has a newer term. %s", old, term, replies, peer, replyTermAdvice)
		}
		reached = replies > 0
	}
	c.requireRecovery()
	return reached
}

// playCandidateHearsTerm lets a candidate ask a server that is so many terms ahead that the candidate
// cannot catch up through its own elections. A Raft with pre-votes never gets into this situation.
func playCandidateHearsTerm(c *cluster) bool {
	_, rest := c.begin()
	candidate, peer := rest[0], rest[1]
	c.connectOnly()
	reached := !candidate.leads
	for range 2 * enoughReplies {
		reached = reached && c.campaign(peer)
	}
	if reached {
		term, newer := candidate.term, peer.term
		hasTried := func() bool { return candidate.term > term+enoughReplies }
		replies := c.deliverOnlyReplies(candidate, peer, hasTried)
		if replies >= enoughReplies && hasTried() && candidate.term < newer {
			c.failf(replyTermRule, "%v asks for votes in term %d after %d replies from %v, which had reached term %d. %s",
				candidate, candidate.term, replies, peer, newer, replyTermAdvice)
		}
		reached = replies > 0
	}
	c.requireRecovery()
	return reached
}

// deliverOnlyReplies runs the cluster until done is true, or for some seconds. In that time s receives
// nothing but the replies of peer. The result is the number of those replies.
func (c *cluster) deliverOnlyReplies(s, peer *server, done func() bool) (replies int) {
	c.resetMessagesAndClocks()
	c.connectOnly(s, peer)
	c.notef("only the requests of %v arrive", s)
	c.rule = func(m *message) fate {
		if m.isRequest() && m.from != s {
			return drop
		}
		if m.from == peer && m.to == s {
			replies++
		}
		return pass
	}
	c.until(5*time.Second, done)
	return replies
}

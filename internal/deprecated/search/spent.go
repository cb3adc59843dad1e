package search

import (
	"math/bits"
	"slices"

	"raftkv/raft"
)

// A message is spent for a server in some state if, whatever happens later, it will never again
// change that server and never get a different reply. The search can drop such a message, because it
// has already had every effect that it can have. Most messages become spent, and without them most
// states are equal.
//
// The search does not assume that a message is spent; it verifies it. looksSpent picks candidates by
// a heuristic, and each candidate is a claim. Every transition of the server that the search takes
// must preserve the claim: in the next state, the message is from an older term, or it still looks
// spent and gets no new reply. The search takes every possible transition, so a claim that is never
// refuted is true, by induction over the steps of any run after the message was dropped. If a claim
// is refuted, the search starts again and drops no spent messages. That never happens with the
// correct core, but it can with a broken one.
//
// A crash can give a message an effect again, because a server forgets its commit index. So claims
// are kept separately for each number of crashes that are left.

// ledger records, for one state of a server, which messages isSpent has examined, and which of them
// are claimed to be spent. Both sets contain message.slot values and not message IDs.
type ledger struct{ judged, spent set }

// dropSpent takes out the messages that are spent in a state.
func (s *search) dropSpent(st *state, messages set) {
	n, left := s.config.Nodes, s.config.Crashes-int(st.past.crashes)
	for i, server := range st.servers[:n] {
		for w := i; w < len(messages); w += n {
			for v := messages[w] &^ s.ledger(left, server).judged.word(w/n); v != 0; v &= v - 1 {
				s.isSpent(left, server, messageID(w*64+bits.TrailingZeros64(v)))
			}
			messages[w] &^= s.ledger(left, server).spent.word(w / n)
		}
	}
}

func (s *search) ledger(left int, server serverID) *ledger {
	st := &s.servers[server]
	if st.ledgers == nil {
		st.ledgers = make([]ledger, s.config.Crashes+1)
	}
	return &st.ledgers[left]
}

// isSpent reports whether a message is claimed to be spent in a state of its receiver, and caches
// the result. A new claim is checked against all known successors of that state. Here and in the
// rest of the file, the parameter "left" is the number of crashes that can still happen.
func (s *search) isSpent(left int, server serverID, m messageID) bool {
	slot := messageID(s.messages[m].slot)
	if l := s.ledger(left, server); l.judged.has(slot) {
		return l.spent.has(slot)
	}
	claim := s.looksSpent(server, m)
	if claim && left > 0 {
		claim = s.staysSpent(left-1, server, s.outcome(server, event{kind: crashes}).next, m)
	}
	l := s.ledger(left, server)
	l.judged.add(slot)
	if !claim {
		return false
	}
	l.spent.add(slot)
	for _, next := range slices.Clone(s.servers[server].successors) {
		s.checkClaim(left, server, next, m)
	}
	if left > 0 {
		for _, next := range slices.Clone(s.servers[server].crashSuccessors) {
			s.checkClaim(left-1, server, next, m)
		}
	}
	return true
}

// staysSpent reports whether a message that is spent in one state of a server is still spent in the
// given successor of that state.
func (s *search) staysSpent(left int, server, next serverID, m messageID) bool {
	if s.messages[m].Term() < s.servers[next].status.Term {
		return true // in the successor the message is from an older term, so Config.Prune drops it
	}
	if !s.looksSpent(next, m) {
		return false
	}
	told := s.outcome(server, event{receives, m}).sent
	for _, answer := range s.outcome(next, event{receives, m}).sent {
		if !slices.Contains(told, answer) {
			return false
		}
	}
	return s.isSpent(left, next, m)
}

func (s *search) checkClaim(left int, server, next serverID, m messageID) {
	if !s.staysSpent(left, server, next, m) {
		s.refuted = true
	}
}

// noteEdges records the new transitions from a state of a server, and checks that they preserve the
// claims for that state.
func (s *search) noteEdges(server serverID, ev event, out outcome) {
	if s.keepSpent || !s.config.Prune || out.broken != "" {
		return
	}
	if out.next != server {
		s.noteEdge(server, out.next, ev.kind == crashes)
	}
	for _, c := range out.cuts {
		s.noteEdge(server, c.next, true)
	}
}

func (s *search) noteEdge(server, next serverID, crash bool) {
	st := &s.servers[server]
	i, fewer := int(st.status.ID)-1, 0
	if crash {
		st.crashSuccessors, fewer = append(st.crashSuccessors, next), 1
	} else {
		st.successors = append(st.successors, next)
	}
	for left := fewer; left < len(st.ledgers); left++ {
		for w, v := range slices.Clone(st.ledgers[left].spent) {
			for ; v != 0; v &= v - 1 {
				s.checkClaim(left-fewer, server, next, s.messageAt(i, w*64+bits.TrailingZeros64(v)))
			}
		}
	}
}

// looksSpent is the heuristic that picks the messages that can have no further effect on a correct
// server.
func (s *search) looksSpent(server serverID, m messageID) bool {
	st, term := &s.servers[server], s.messages[m].Term()
	out := s.outcome(server, event{receives, m})
	if term < st.status.Term || !out.idle(server) {
		return false
	}
	st = &s.servers[server]
	switch body := s.messages[m].Body.(type) {
	case raft.RequestVoteArgs:
		// If the server has voted for another candidate, it refuses this request for the rest of the
		// term. A request that it has granted is not spent: the reply changes once the server's log
		// is more up-to-date than the candidate's.
		return st.status.VotedFor != raft.None && st.status.VotedFor != body.CandidateID
	case raft.RequestVoteReply:
		return true // the vote is already counted or was refused, or the server is not a candidate any more
	case raft.AppendEntriesArgs:
		// The server has all entries of the message. They cannot be overwritten in this term if the
		// log ends with an entry of this term. Until then, the log can still have a stale tail.
		return st.status.LastTerm == term && slices.ContainsFunc(out.sent, func(a messageID) bool {
			reply, ok := s.messages[a].Body.(raft.AppendEntriesReply)
			return ok && reply.Success
		})
	case raft.AppendEntriesReply:
		if st.status.State != raft.Leader {
			return true
		}
		// A success with exactly the known matchIndex is not spent, because it can still end the
		// leader's probing of that follower.
		_, match, _ := st.module.Progress(s.messages[m].From)
		if body.Success {
			return body.MatchIndex < match
		}
		return body.PrevLogIndex <= match
	}
	return false
}

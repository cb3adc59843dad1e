package judge

import (
	raft "raftkv/part3-persistence"
)

// A script first brings its server into a situation, and then tests one reaction. If the server makes a mistake
// on the way, that reaction can be right for the state that the server really has. The code in this file lets the
// failure name the earlier mistake. It only chooses words, because a further condition would change marks.

// mistake is a broken rule, and how the code has broken it.
type mistake struct {
	property string
	account  Account
	field    string // see mismatch
	hints    origin // see expectation.explainedIn
}

func newMistake(property string, e expectation) *mistake {
	return &mistake{property, e.account(), e.mismatch.field, e.hints}
}

// text returns the mistake as the last lines of a trace.
func (m mistake) text() string { return m.property + "\n  " + m.account.join("\n  ") }

// noteMistake records a mistake in the present step. If a condition fails later, the failure has the words of the
// server's first such mistake.
func (t *T) noteMistake(property string, e expectation) {
	if t.firstMistake == nil {
		t.firstMistake = newMistake(property, e)
	}
}

// forgetServers clears what the check has noted about its servers so far. It runs between the parts of a check, so
// that an old note changes neither the words nor the verdict of a failure on other servers.
func (t *T) forgetServers() { t.firstMistake, t.refused, t.history = nil, false, "" }

// castVote is a server's latest vote as the other servers know it, whatever its votedFor says.
type castVote struct {
	term, candidate int
	differsSince    string // the step since which votedFor says something else, or ""
}

// in returns the server that has got the vote of a term, or 0.
func (v castVote) in(term int) int {
	if term != v.term {
		return 0
	}
	return v.candidate
}

// noteVote brings s.cast up to date after a step.
func (s *server) noteVote(step string, d did) {
	now := s.node.Status()
	if now.State == "candidate" || now.State == "leader" {
		s.cast.term, s.cast.candidate = now.Term, 1
	}
	for _, m := range d.SendAfter {
		if reply, ok := bodyOf(m).(raft.RequestVoteReply); ok && reply.VoteGranted {
			s.cast.term, s.cast.candidate = now.Term, m.To
		}
	}
	if now.VotedFor == s.cast.in(now.Term) {
		s.cast.differsSince = ""
	} else if s.cast.differsSince == "" {
		s.cast.differsSince = step
	}
}

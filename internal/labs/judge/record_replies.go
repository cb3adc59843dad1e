package judge

import (
	"regexp"

	"raftkv/internal/trace"
	"raftkv/raft"
)

// A check makes up a reply at the moment at which it delivers the reply. A real follower would have sent
// the reply when the request arrived, which can be much earlier. This file finds that request, so that
// the picture shows an old reply as old.

// sentRequest is a message that server 1 has sent.
type sentRequest struct {
	trace.Send
	picked bool // the check has taken the request in order to answer it, and has not answered it yet
}

// pick records that the check will answer the latest AppendEntries or InstallSnapshot to a follower. The
// reply alone cannot tell, because two requests can be equal.
func (s *script) pick(to int) {
	if s == nil {
		return
	}
	for i := len(s.sent) - 1; i >= 0; i-- {
		if r := &s.sent[i]; int(r.To) == to && (r.Type == "AppendEntriesArgs" || r.Type == "InstallSnapshotArgs") {
			r.picked = true
			return
		}
	}
}

// requestsSent returns how many messages server 1 had sent at the end of its latest step.
func (s *script) requestsSent() int {
	if s == nil {
		return 0
	}
	return s.sentInSteps
}

// answer records that the next reply answers the nth message of server 1. If n is 0, it records nothing.
func (s *script) answer(n int) {
	if s != nil && n > 0 {
		s.sent[n-1].picked = true
	}
}

// requestOf returns the number of the message that a reply answers, or 0 if server 1 has sent none that fits.
func (s *script) requestOf(reply trace.Send) (latest uint64) {
	for i := len(s.sent) - 1; i >= 0; i-- {
		switch r := &s.sent[i]; {
		case r.To != reply.From || !r.isAnsweredBy(reply):
		case r.picked:
			r.picked = false
			return r.Message
		case latest == 0:
			latest = r.Message
		}
	}
	return latest
}

// isAnsweredBy reports whether the receiver could have sent the reply as soon as the request arrived.
func (r sentRequest) isAnsweredBy(reply trace.Send) bool {
	switch args := r.Body.(type) {
	case raft.PreVoteArgs:
		b, ok := reply.Body.(raft.PreVoteReply)
		return ok && b.AskedTerm == args.Term && attemptField.FindString(reply.Text) == attemptField.FindString(r.Text)
	case raft.RequestVoteArgs:
		b, ok := reply.Body.(raft.RequestVoteReply)
		return ok && b.AskedTerm == args.Term && b.Term == args.Term
	case raft.AppendEntriesArgs:
		b, ok := reply.Body.(raft.AppendEntriesReply)
		fits := b.Success && b.MatchIndex == args.PrevLogIndex+raft.Index(len(args.Entries)) || (r.picked || !b.Success) && b.PrevLogIndex == args.PrevLogIndex
		return ok && fits && b.AskedTerm == args.Term && b.Term == args.Term && b.Round == args.Round
	case raft.InstallSnapshotArgs:
		b, ok := reply.Body.(raft.InstallSnapshotReply)
		return ok && b.AskedTerm == args.Term && b.Term == args.Term && b.Round == args.Round && b.MatchIndex == args.Snapshot.Index
	}
	return false
}

// attemptField matches a field of the course's pre-votes that the types of package raft do not have.
var attemptField = regexp.MustCompile(`Attempt=[1-9]\d*`)

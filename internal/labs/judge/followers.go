package judge

import (
	"slices"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// This file plays the followers in a script. A correct leader may check that a reply fits one of its requests, so
// these followers answer only requests that the student's leader really sent. They never assume what those
// requests contain: a leader may send one entry at a time, or hold a command back until its next heartbeat.

// leaderRequest returns the body of an AppendEntries or an InstallSnapshot, and nil for any other message.
func leaderRequest(m rafttest.Message) raft.Body {
	if args, ok := bodyAs[raft.AppendEntriesArgs](m); ok {
		return args
	}
	if args, ok := bodyAs[raft.InstallSnapshotArgs](m); ok {
		return args
	}
	return nil
}

// reach returns the last index that a follower acknowledges if it accepts a request.
func reach(request raft.Body) int {
	if args, ok := request.(raft.AppendEntriesArgs); ok {
		return int(args.PrevLogIndex) + len(args.Entries)
	}
	return int(request.(raft.InstallSnapshotArgs).LastIncludedIndex)
}

// requestsTo returns the requests to a follower among the messages of one step. Beside its other requests, a leader may
// send a heartbeat that cannot be refused, with PrevLogIndex 0 or the follower's matchIndex. A follower that answered
// nothing else would never catch up. So a heartbeat is left out, as if it were lost, if another request reaches further.
func requestsTo(to int, step []rafttest.Message) (requests []raft.Body) {
	furthest := 0
	for _, m := range step {
		if m.To != to {
			continue
		}
		if request := leaderRequest(m); request != nil {
			requests, furthest = append(requests, request), max(furthest, reach(request))
		}
	}
	return slices.DeleteFunc(requests, func(request raft.Body) bool {
		args, ok := request.(raft.AppendEntriesArgs)
		return ok && len(args.Entries) == 0 && reach(args) < furthest
	})
}

// latestRequest returns the latest AppendEntries or InstallSnapshot to a follower, or nil if there is none.
func (s *server) latestRequest(to int) raft.Body {
	for _, step := range slices.Backward(s.sentByStep) {
		if requests := requestsTo(to, step); len(requests) > 0 {
			return requests[len(requests)-1]
		}
	}
	return nil
}

// requestUpTo returns the request of the current term that takes a follower closest to the index match without
// going beyond it, and that request's position in s.sent. It prefers the latest one, and returns nil if there is none.
func (s *server) requestUpTo(to, match int) (best raft.Body, position int) {
	for i, m := range s.sent {
		if m.To != to || termOf(m) != s.term() {
			continue
		}
		if r := leaderRequest(m); r != nil && reach(r) <= match && (best == nil || reach(r) >= reach(best)) {
			best, position = r, i
		}
	}
	return best, position
}

// accept delivers the reply of a follower that accepts a request.
func (s *server) accept(from int, request raft.Body) did {
	return s.acceptUpTo(from, request, reach(request))
}

// acceptUpTo is like accept, but acknowledges only the entries up to match, as if the leader had sent fewer. Most
// leaders never send such a short request, so this is the only way to test cases like Figure 8. A leader may
// ignore a shortened reply, so use one only to test that the leader does not act too early.
func (s *server) acceptUpTo(from int, request raft.Body, match int) did {
	term, end := request.SenderTerm(), raft.Index(min(match, reach(request)))
	if args, ok := request.(raft.InstallSnapshotArgs); ok {
		return s.deliver(from, raft.InstallSnapshotReply{Term: term, AskedTerm: term, MatchIndex: args.LastIncludedIndex, Round: args.Round})
	}
	args := request.(raft.AppendEntriesArgs)
	return s.deliver(from, raft.AppendEntriesReply{
		Term: term, Success: true, AskedTerm: term, PrevLogIndex: min(args.PrevLogIndex, end), MatchIndex: end, Round: args.Round,
	})
}

// refuse answers a request as a follower whose log ends at last. If such a follower could not refuse the request,
// refuse delivers nothing and returns false.
func (s *server) refuse(from int, request raft.Body, last int) bool {
	args, ok := request.(raft.AppendEntriesArgs)
	if !ok || int(args.PrevLogIndex) <= last {
		return false
	}
	reply := raft.AppendEntriesReply{Term: args.Term, AskedTerm: args.Term, PrevLogIndex: args.PrevLogIndex, Round: args.Round}
	if s.t.since("part3") {
		reply.ConflictIndex = raft.Index(last + 1)
	}
	s.deliver(from, reply)
	return true
}

// ack makes a follower acknowledge the leader's whole log. The leader may ignore a reply that another one has
// overtaken, so in that case the follower waits for the next heartbeat and answers that instead.
func (s *server) ack(from int) {
	if _, position := s.requestUpTo(from, s.last()); position < s.sentBeforeReply[from] {
		s.heartbeatTimeout()
	}
	s.ackUpTo(from, s.last())
}

// ackUpTo makes a follower accept requests until it has the leader's log up to the index match. Requests that go
// further are lost. If the follower has already acknowledged that index, the leader may get the same reply again.
func (s *server) ackUpTo(from, match int) {
	for range 2*match + 2 { // enough for a leader that sends one entry with every other heartbeat
		request, _ := s.requestUpTo(from, match)
		if request != nil {
			s.accept(from, request)
		}
		if request != nil && reach(request) == match || !s.leads() {
			return
		}
		if next, _ := s.requestUpTo(from, match); next != nil && (request == nil || reach(next) > reach(request)) {
			continue
		}
		if !s.heartbeatTimeout().tells(from, s.term()) && s.t.hasMembers {
			return // the follower has been removed
		}
	}
	if match == s.last() {
		s.t.noteMistake(progress.property,
			given("server 1 is the leader, and its log ends at entry %v", match).
				when("server %v accepts every request for several heartbeats", from).
				got("no request to server %v ends at entry %v", from, match).
				want("server %v is sent the whole log", from).
				explainedIn(sendsItsLog.part, sendsItsLog.id))
	}
}

// awaitWholeLog makes the leader send a follower a request that reaches the end of its log, and leaves that request
// unanswered, so that the check can acknowledge it after the log has grown. The follower accepts any shorter
// requests, because a leader may wait for those replies before it sends more.
func (s *server) awaitWholeLog(to int) {
	last := s.last()
	for tries := 2*last + 2; tries > 0 && s.leads(); tries-- {
		s.heartbeatTimeout()
		request, _ := s.requestUpTo(to, last)
		if request == nil || reach(request) == last {
			return
		}
		s.accept(to, request)
	}
}

// ackShortened delivers a shortened reply from each of these followers; see acceptUpTo. A follower first refuses
// the requests that begin beyond match.
func (s *server) ackShortened(match int, followers ...int) {
	s.heartbeatTimeout()
	for _, from := range followers {
		request := s.latestRequest(from)
		for tries := s.last(); tries > 0 && s.refuse(from, request, match); tries-- {
			s.heartbeatTimeout()
			request = s.latestRequest(from)
		}
		if request != nil && reach(request) > match {
			s.acceptUpTo(from, request, match)
		} else {
			s.ackUpTo(from, match)
		}
	}
}

// confirm fires the leader's heartbeat timer. The given followers then acknowledge its log up to the index match.
func (s *scriptedServer) confirm(match int, followers ...int) {
	s.heartbeatTimeout()
	for _, from := range followers {
		s.request(from) // fails the check if the leader has overlooked this follower
		s.ackUpTo(from, match)
	}
}

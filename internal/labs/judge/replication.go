package judge

import (
	"fmt"
	"slices"

	"raftkv/internal/labs/raftwire"
	raft "raftkv/part3-persistence"
	part8 "raftkv/part8-membership"
)

// The checks of part 2. Part 3 uses them, too.

func conflictingTail(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	s.append(3, 4, 1, 1, 0, 3, 4)
	t.wantSafe(slices.Equal(s.log(), []int{1, 3, 4}),
		"Log matching: a follower must replace a conflicting entry and all that follow it (AE-3, AE-4)",
		s.lastStep.compare(s.logIs(1, 3, 4)))

	s.append(3, 4, 1, 1, 0, 3, 4, 4, 4)
	t.wantSafe(slices.Equal(s.log(), []int{1, 3, 4, 4, 4}),
		"Log matching: a follower must keep the entries that match and append the new ones (AE-3, AE-4)",
		s.lastStep.compare(s.logIs(1, 3, 4, 4, 4)))

	// The same server leads again, and its request differs from its previous one only in the terms.
	s.append(3, 6, 1, 1, 0, 5, 5, 5, 6)
	t.wantSafe(slices.Equal(s.log(), []int{1, 5, 5, 5, 6}),
		"Log matching: a request from a later term is not a duplicate, even with the same sender and indexes (AE-3)",
		s.lastStep.compare(s.logIs(1, 5, 5, 5, 6)))
}

// The rules for a reply that confirms more than its request has: if that can be false, and if it is true.
const (
	knownToMatch   = "Replies: MatchIndex must cover only entries that are known to match the leader's log"
	onlyTheRequest = "Replies: MatchIndex must be the end of the request, even if later entries match (Figure 2)"
)

func staleMessages(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	late := func(from, term int, list ...raft.Term) int {
		reply := s.append(from, term, 0, 0, 0, list...).reply(s)
		t.wantSafe(s.last() == 3, "Committed stays committed: a delayed request must not truncate the log (AE-3)",
			s.lastStep.compare(s.logIs(1, 1, 1)))
		return int(reply.MatchIndex)
	}
	sameLeader := []int{late(2, 1), late(2, 1, 1)} // by the number of entries; sent earlier, arrived later
	for sent, match := range []int{late(3, 2), late(3, 2, 1)} {
		t.wantSafe(match <= sent, knownToMatch,
			given("server 1 has 3 entries from an earlier leader").
				when("a new leader sends it an AppendEntries that ends at index %v", sent).
				compare(replyField("MatchIndex", match, sent)))
	}
	for sent, match := range sameLeader {
		t.wantBoth(match <= 3, match <= sent, onlyTheRequest,
			given("server 1 has 3 entries from its leader").
				when("a delayed AppendEntries arrives that ends at index %v", sent).
				compare(replyField("MatchIndex", match, sent)))
	}

	s = t.start(5)
	s.elect(2)
	s.submit("x=1")
	last := s.last()
	s.ack(2)
	s.ackUpTo(2, last-1) // a delayed reply
	s.ack(3)
	if s.commit() != last && t.apart(t.program.Context, commitsWithoutLateReply).failed {
		t.noteMistake(majorityIsEnough,
			s.asLeader().when("servers 2 and 3 acknowledge entry %d", last).compare(s.commitIs(last)).
				explainedIn(leaderCommit.part, leaderCommit.id))
	}
	t.Want(s.commit() == last, "Delayed replies: matchIndex must never decrease (LEAD-3)",
		s.asLeader().when("server 2 acknowledges entry %d, its delayed reply for entry %d arrives, and server 3 acknowledges entry %[1]d", last, last-1).compare(s.commitIs(last)))
}

const majorityIsEnough = "Commit rule: a majority is enough to commit an entry of the leader's term (LEAD-4)"

// commitsWithoutLateReply is the end of staleMessages without the late reply. If it fails too, that reply is not the cause.
func commitsWithoutLateReply(t *T) {
	s := t.start(5)
	s.elect(2)
	s.submit("x=1")
	s.ack(2)
	s.ack(3)
	t.Want(s.commit() == s.last(), majorityIsEnough, s.lastStep.compare(s.commitIs(s.last())))
}

func sentEntriesStay(t *T) {
	t.withArgument(raftwire.KeepSent, func() {
		t.start(3).losesSentEntries("If you truncate the log with log[:i], append reuses the array; use log[:i:i]", func() {})
	})
}

// withArgument runs a part of a check with servers whose program gets one more argument.
func (t *T) withArgument(argument string, part func()) {
	args := t.program.Args
	t.program.Args = append(slices.Clone(args), argument)
	part()
	t.program.Args = args
}

// losesSentEntries lets a leader send entries, and a newer leader overwrite them. It calls between
// when the first entry is committed.
func (s *server) losesSentEntries(cause string, between func()) {
	s.elect(1)
	term := s.term()
	s.submit("x=1")
	s.submit("x=2")
	s.ackUpTo(3, 1)
	between()
	s.heartbeatTimeout()
	s.t.explainHarm("Overwriting entry 2 also changed an earlier message, which may still be waiting to be sent. "+cause, func() {
		s.append(2, term+1, 1, term, 1, raft.Term(term+1))
		s.heartbeat(2, term+1)
	})
}

const appendsEntries = "Log matching: if the entry at PrevLogIndex matches, the follower must store the new entries (AE-4)"

func gapsRefused(t *T) {
	s := t.start(3)
	s.append(2, 2, 0, 0, 0, 1, 2)
	reply := s.append(2, 2, 4, 2, 0, 2).reply(s)
	t.wantSafe(!reply.Success && s.last() == 2, "Log matching: a follower must refuse a request if it has no entry at PrevLogIndex (AE-2)",
		s.lastStep.compare(replyField("Success", reply.Success, false), s.logIs(1, 2)))
	reply = s.append(2, 3, 2, 3, 0, 3).reply(s)
	t.wantSafe(!reply.Success && s.last() <= 2,
		"Log matching: a follower must refuse a request if its entry at PrevLogIndex has a different term (AE-2)",
		s.lastStep.compare(replyField("Success", reply.Success, false), s.logIs(1, 2)))
	reply = s.append(2, 3, 1, 1, 0, 3).reply(s)
	t.wantBoth(!reply.Success || slices.Equal(s.log(), []int{1, 3}), reply.Success, appendsEntries,
		s.lastStep.compare(replyField("Success", reply.Success, true), s.logIs(1, 3)))
	reply = s.append(2, 2, 1, 1, 0, 2).reply(s)
	t.wantSafe(!reply.Success && slices.Equal(s.log(), []int{1, 3}),
		"Old terms: a follower must refuse a request from an earlier term (AE-1)",
		s.lastStep.compare(replyField("Success", reply.Success, false), s.logIs(1, 3)))
}

func upToDate(t *T) {
	for _, candidate := range []struct {
		index, term int
		want        bool
	}{
		{3, 1, false}, // a longer log of an older last term
		{9, 1, false},
		{1, 2, false}, // with equal last terms the shorter log is behind
		{2, 2, true},
		{3, 2, true},
		{1, 3, true}, // a newer last term is ahead, however short the log
	} {
		s := t.start(3)
		s.append(2, 2, 0, 0, 0, 1, 2)
		s.voteFor(3, 7, candidate.index, candidate.term, candidate.want)
	}

	s := t.start(3)
	s.append(2, 2, 0, 0, 0, 1, 2)
	const property = "Votes: RequestVote must carry the index and term of the candidate's last entry (§5.4.1)"
	starts, asks := given("server 1's log has entries of terms [1 2]").when("it starts an election"), false
	for _, m := range s.electionTimeout().SendAfter {
		if args, ok := bodyOf(m).(raft.RequestVoteArgs); ok {
			asks = true
			claim := slices.Compare([]int{int(args.LastLogTerm), int(args.LastLogIndex)}, []int{2, 2})
			t.wantBoth(claim <= 0, claim >= 0, property,
				starts.compare(
					field("its RequestVote", "LastLogIndex", args.LastLogIndex, 2),
					field("its RequestVote", "LastLogTerm", args.LastLogTerm, 2)))
		}
	}
	t.Want(asks, campaigns.property, starts.got("it sends no RequestVote").want("a RequestVote to every other server"))
}

const (
	needsMajority = "Commit rule: an entry must not be committed until a majority has it (LEAD-4)"
	ownTermOnly   = "Commit rule: a leader must not commit an earlier term's entry by counting replicas (§5.4.2, Figure 8)"
)

// notCommitted completes the account of a leader that has committed an entry too early.
func (s *server) notCommitted(index int) *mismatch {
	return &mismatch{got: phrasef("commitIndex is %d", s.commit()), want: phrasef("entry %d is not committed yet", index)}
}

// asLeader begins an account with the leader's cluster and log.
func (s *server) asLeader() setting {
	return given("server 1 is the leader of a cluster of %d, and its log ends at entry %d", s.size, s.last())
}

func majority(t *T) {
	s := t.start(5)
	s.electionTimeout()
	earlier := s.term()
	s.elect(2)
	s.submit("x=1")
	last, term := s.last(), s.term()
	t.wantSafe(s.commit() < last, needsMajority,
		given("server 1 is the leader of a cluster of 5").
			when("it appends entry %v, which no follower has acknowledged", last).
			compare(s.notCommitted(last)))
	s.ack(2)
	s.ackUpTo(2, last) // a duplicated reply
	t.wantSafe(s.commit() < last, needsMajority,
		s.asLeader().when("only server 2 acknowledges entry %d, and its reply arrives twice", last).compare(s.notCommitted(last)))
	mustIgnore := func(reply part8.AppendEntriesReply) {
		reply.Success, reply.AskedTerm, reply.MatchIndex = true, part8.Term(earlier), part8.Index(last)
		s.deliver(3, reply)
		t.wantSafe(s.commit() < last, "Commit rule: a reply to a request from an earlier term must not count",
			given("server 1 is the leader of term %v, and 2 of 5 servers have entry %v", term, last).
				when("server 3 acknowledges that index in a reply with Term=%v and AskedTerm=%v", reply.Term, earlier).
				compare(s.notCommitted(last)))
	}
	// No follower sends this reply. It shows which of the two terms the leader compares with its own. Comparing either
	// is safe, so the reply is not made to fit a request, and a leader may also ignore it for that reason.
	mustIgnore(part8.AppendEntriesReply{Term: part8.Term(term)})
	// This one looks like a delayed reply. Apart from its terms, it fits a request that is still unanswered, so the
	// leader has no other reason to ignore it.
	s.awaitWholeLog(3)
	request, _ := s.requestUpTo(3, last)
	args, _ := request.(part8.AppendEntriesArgs)
	mustIgnore(part8.AppendEntriesReply{Term: part8.Term(earlier), PrevLogIndex: args.PrevLogIndex, Round: args.Round})
	s.ack(4)
	t.Want(s.commit() == last, majorityIsEnough,
		s.asLeader().when("servers 2 and 4 acknowledge entry %d", last).compare(s.commitIs(last)))

	s.submit("x=2")
	s.awaitWholeLog(2)
	s.submit("x=3")
	s.ackUpTo(2, last+1)
	s.ack(4)
	t.wantBoth(s.commit() <= last+1, s.commit() >= last+1,
		"Commit rule: a leader must commit exactly as far as a majority has acknowledged (LEAD-4)",
		s.asLeader().when("server 2 replies with MatchIndex=%d, and server 4 with MatchIndex=%d", last+1, last+2).compare(s.commitIs(last+1)))

	s = t.start(4)
	s.elect(2)
	s.submit("x=1")
	s.ack(2)
	t.wantSafe(s.commit() < s.last(), "Commit rule: half of the servers are not a majority (LEAD-4)",
		s.asLeader().when("only server 2 acknowledges entry %d", s.last()).compare(s.notCommitted(s.last())))
}

// duplicatedReply catches a leader that computes matchIndex from its current nextIndex instead of from the reply.
func duplicatedReply(t *T) {
	s := t.start(3)
	s.elect(1)
	s.submit("x=1")
	last := s.last()
	s.ack(2)
	request, _ := s.requestUpTo(2, last)
	s.submit("x=2")
	if request != nil {
		s.accept(2, request)
	}
	t.wantSafe(s.commit() <= last, "Commit rule: a duplicated reply acknowledges nothing new (LEAD-3)",
		given("server 2 has acknowledged entry %v, and the leader has since appended entry %v", last, last+1).
			when("the same reply, with MatchIndex=%v, arrives a second time", last).
			compare(s.notCommitted(last+1)))
}

// refusalCommitsNothing gives the leader an earlier entry, because no follower can refuse PrevLogIndex 0.
func refusalCommitsNothing(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1)
	s.elect(1)
	s.heartbeatTimeout()
	s.refuse(3, s.latestRequest(3), 0)
	t.wantSafe(s.commit() == 0, "Commit rule: a refusal acknowledges no entries (LEAD-3)",
		s.lastStep.compare(s.commitIs(0)))
}

func figure8(t *T) {
	s := t.start(5)
	s.append(2, 2, 0, 0, 0, 1, 2)
	s.elect(2)
	s.ackShortened(2, 2, 3)
	t.wantSafe(s.commit() == 0, ownTermOnly,
		given("server 1 is the leader of term %v in a cluster of 5, and its entry 2 is from term 2", s.term()).
			when("servers 2 and 3 reply with MatchIndex=2").
			compare(s.commitIs(0)))
	s.submit("x=1")
	s.ack(2)
	s.ack(3)
	t.Want(s.commit() == s.last(), "Commit rule: committing an entry of the leader's term commits all earlier entries (§5.4.2)",
		s.asLeader().when("servers 2 and 3 acknowledge entry %d, which is from the leader's term", s.last()).compare(s.commitIs(s.last())))
}

// figure8WithBacklog is for a leader that ignores figure8's shortened replies. If it limits the size of its requests,
// a follower that is far behind really does acknowledge old entries without the leader's own. If it sends the whole
// backlog at once, the reply is shortened, but still covers hundreds of entries and does not look like a heartbeat's.
func figure8WithBacklog(t *T) {
	const backlog, follower = 260, 3
	t.origin = origin{"part2", "commit/2"}
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, slices.Repeat([]raft.Term{1}, backlog)...)
	s.elect(1)
	// The limit is enough for a leader that goes back by one entry with each heartbeat.
	for tries, match := 0, 0; tries < 3*backlog && match == 0; tries++ {
		requests := requestsTo(follower, s.latest.SendAfter)
		if len(requests) == 0 {
			s.heartbeatTimeout()
			continue
		}
		if s.refuse(follower, requests[0], 0) {
			continue
		}
		match = min(reach(requests[0]), backlog)
		s.acceptUpTo(follower, requests[0], match)
		// A real follower would have stored the whole request, so committing the leader's own entry in it does no harm.
		commitsOwnEntry := backlog < s.commit() && s.commit() <= reach(requests[0])
		t.wantSafe(s.commit() == 0 || commitsOwnEntry, ownTermOnly,
			given("server 1 is the leader of term %v in a cluster of 3, and its first %d entries are from term 1", s.term(), backlog).
				when("server %d, whose log was empty, acknowledges the entries up to index %d", follower, match).
				compare(s.commitIs(0)))
	}
	t.origin = origin{}
}

// inherited checks that a new leader commits the entries of a dead one, without a command
// of a client.
func inherited(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1)
	s.elect(1)
	s.ack(2)
	s.ack(3)
	t.Want(s.commit() >= 2, "Liveness: a new leader must append an empty entry, which commits the entries before it (§8)",
		given("server 1 has won term %v, and its log now has %v", s.term(), logOf(s.log())).
			when("both followers acknowledge the whole log, and no client sends a command").
			got("commitIndex is %v", s.commit()).
			want("the two entries of term 1 are committed"))
}

// shortMessage is for leaders that do not send all entries at once.
func shortMessage(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	s.append(3, 2, 1, 1, 3) // a new leader that shares only the first entry, as far as this message tells
	t.wantSafe(s.commit() <= 1, "Commit rule: a follower must not commit beyond the last entry that the request covers (AE-5)",
		s.lastStep.compare(s.commitIs(1)))
}

func followersCommit(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	s.append(3, 2, 1, 1, 3, 2, 2, 2)
	t.wantBoth(s.commit() <= 3, s.commit() >= 3, "Commit rule: a follower must advance commitIndex to LeaderCommit, and no further (AE-5)",
		s.lastStep.compare(s.commitIs(3)))
	s.append(3, 2, 1, 1, 2) // late
	t.wantSafe(s.commit() == 3, "Committed stays committed: commitIndex must never decrease",
		s.lastStep.compare(s.commitIs(3)))

	var applied []int
	s = t.start(3)
	for commit := range 4 {
		for _, e := range s.append(2, 1, 0, 0, commit, 1, 1, 1).Commit {
			applied = append(applied, e.Index)
		}
	}
	inOrder := slices.Equal(applied, []int{1, 2, 3}[:min(len(applied), 3)])
	t.wantBoth(inOrder, len(applied) == 3, "State machine safety: each committed entry must be applied once, in order (ALL-1)",
		given("server 1 is a follower with 3 entries").
			when("LeaderCommit rises from 0 to 3, one step at a time").
			got("it applies entries %v", applied).
			want("it applies entries [1 2 3]"))
}

// smallMessages gives server 2 the entries that it has missed. A message can have four.
func smallMessages(t *T) {
	s := t.start(3)
	s.elect(1)
	for i := range 10 {
		s.submit(fmt.Sprint("x=", i))
	}
	answer := s.heartbeatTimeout()
	for match := 0; match < s.last(); {
		before, request := match, part8.Body(nil)
		for _, m := range answer.SendAfter {
			args, ok := bodyOf(m).(raft.AppendEntriesArgs)
			if !ok || m.To != 2 {
				continue
			}
			t.Want(len(args.Entries) <= 4, "Small messages: a request may carry at most four entries",
				s.lastStep.got("it sends server 2 a request with %v entries", len(args.Entries)).want("at most 4 entries"))
			if r := leaderRequest(m); reach(r) > match {
				request, match = r, reach(r)
			}
		}
		t.Want(match > before, "Small messages: a follower must catch up without waiting for heartbeats",
			s.lastStep.got("it sends server 2 no new entries").want("it sends the entries from index %v on", match+1))
		answer = s.accept(2, request)
	}
}

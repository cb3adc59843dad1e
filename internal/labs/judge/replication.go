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
	t.wantSafe(slices.Equal(s.log(), []int{1, 3, 4}), "Log matching: a conflicting entry is deleted, with all that follow it (AE-3, AE-4)",
		"server 1 has entries of terms 1 1 1 and is sent 3 4 for after index 1; now it has %v", s.log())

	s.append(3, 4, 1, 1, 0, 3, 4, 4, 4)
	t.wantSafe(slices.Equal(s.log(), []int{1, 3, 4, 4, 4}), "Log matching: equal entries stay, and new ones are appended (AE-3, AE-4)",
		"server 1 has entries of terms 1 3 4 and is sent 3 4 4 4 for after index 1; now it has %v", s.log())

	// The same server leads again, and its request differs from its previous one only in the terms.
	s.append(3, 6, 1, 1, 0, 5, 5, 5, 6)
	t.wantSafe(slices.Equal(s.log(), []int{1, 5, 5, 5, 6}), "Log matching: a request of a later term is no repetition, even from the same leader and for the same place (AE-3)",
		"server 1 has entries of terms 1 3 4 4 4 from server 3, which leads again and sends 5 5 5 6 for after index 1; now it has %v", s.log())
}

// The rules for a reply that confirms more than its request has: if that can be false, and if it is true.
const (
	knownToMatch   = "A reply names the last index that is known to match, and no higher one"
	onlyTheRequest = "Replies: MatchIndex is the end of the request, also if later entries match (Figure 2)"
)

func staleMessages(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	late := func(from, term int, list ...raft.Term) int {
		reply := s.append(from, term, 0, 0, 0, list...).reply(s)
		t.wantSafe(s.last() == 3, "Committed stays committed: an old message cuts nothing off (AE-3)",
			"server 1 has three entries of term 1 and receives an older message with %d of them; now it has %d", len(list), s.last())
		return int(reply.MatchIndex)
	}
	sameLeader := []int{late(2, 1), late(2, 1, 1)} // by the number of entries; sent earlier, arrived later
	for sent, match := range []int{late(3, 2), late(3, 2, 1)} {
		t.wantSafe(match <= sent, knownToMatch,
			"a new leader sends server 1 %d entries from index 1 on, and it replies that it matches up to %d: its later entries may be from a dead leader", sent, match)
	}
	for sent, match := range sameLeader {
		t.wantBoth(match <= 3, match <= sent, onlyTheRequest, "server 1 has three entries from its leader, is sent %d of them again, and replies that it matches up to %d", sent, match)
	}

	s = t.start(5)
	s.elect(2)
	s.submit("x=1")
	last := s.last()
	s.ack(2)
	s.ackUpTo(2, last-1) // a delayed reply
	s.ack(3)
	if s.commit() != last && t.try(t.program.Context, commitsWithoutLateReply) != nil {
		t.noteMistake(majorityIsEnough, "it has entry %d itself, and servers 2 and 3 have confirmed that entry; that is three of five, but commitIndex is %d", last, s.commit())
	}
	t.Want(s.commit() == last, "matchIndex never goes back", "server 2 has confirmed index %d and, in an older reply, index %d; server 3 has confirmed %d, so three of five have it, and commitIndex is %d", last, last-1, last, s.commit())
}

const majorityIsEnough = "Commit rule: a majority is enough (LEAD-4)"

// commitsWithoutLateReply is the end of staleMessages without the late reply. If it fails too, that reply is not the cause.
func commitsWithoutLateReply(t *T) {
	s := t.start(5)
	s.elect(2)
	s.submit("x=1")
	s.ack(2)
	s.ack(3)
	t.Want(s.commit() == s.last(), majorityIsEnough, "commitIndex is %d", s.commit())
}

func sentEntriesStay(t *T) {
	t.withArgument(raftwire.KeepSent, func() {
		t.start(3).losesSentEntries("the log was cut with log[:i], and append has reused its array; cut with log[:i:i]", func() {})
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
	s.t.explain("a newer leader overwrites entry 2, and that also changes entry 2 in an earlier message of server 1, which on a real server can still wait in a queue: "+cause, func() {
		s.append(2, term+1, 1, term, 1, raft.Term(term+1))
		s.heartbeat(2, term+1)
	})
}

const appendsEntries = "Log matching: if the logs agree, new entries are appended"

func gapsRefused(t *T) {
	s := t.start(3)
	s.append(2, 2, 0, 0, 0, 1, 2)
	reply := s.append(2, 2, 4, 2, 0, 2).reply(s)
	t.wantSafe(!reply.Success && s.last() == 2, "Log matching: no gaps (AE-2)",
		"server 1 has two entries, and must refuse a request with PrevLogIndex 4; its reply has Success=%t, and its log has the terms %v", reply.Success, s.log())
	reply = s.append(2, 3, 2, 3, 0, 3).reply(s)
	t.wantSafe(!reply.Success && s.last() <= 2, "Log matching: the entry before the new ones must have the same term (AE-2)",
		"entry 2 of server 1 has term 2, so it must refuse a request with PrevLogIndex 2 and PrevLogTerm 3; its reply has Success=%t, and its log has the terms %v", reply.Success, s.log())
	reply = s.append(2, 3, 1, 1, 0, 3).reply(s)
	t.wantBoth(!reply.Success || slices.Equal(s.log(), []int{1, 3}), reply.Success, appendsEntries,
		"entry 1 of server 1 matches the request, so it must replace its entry 2 with the request's entry of term 3; its reply has Success=%t, and its log has the terms %v", reply.Success, s.log())
	reply = s.append(2, 2, 1, 1, 0, 2).reply(s)
	t.wantSafe(!reply.Success && slices.Equal(s.log(), []int{1, 3}), "Old leaders are refused (AE-1)",
		"server 1 is in term 3 with entries of terms [1 3], and must refuse a request of term 2; its reply has Success=%t, and its log has the terms %v", reply.Success, s.log())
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
	for _, m := range s.electionTimeout().SendAfter {
		if args, ok := bodyOf(m).(raft.RequestVoteArgs); ok {
			claim := slices.Compare([]int{int(args.LastLogTerm), int(args.LastLogIndex)}, []int{2, 2})
			t.wantBoth(claim <= 0, claim >= 0, "A candidate says how its log ends (§5.4.1)",
				"server 1 has two entries, the last of term 2, and says that its log ends at index %d, term %d", args.LastLogIndex, args.LastLogTerm)
		}
	}
}

func majority(t *T) {
	s := t.start(5)
	s.electionTimeout()
	earlier := raft.Term(s.term())
	s.elect(2)
	s.submit("x=1")
	last, term := s.last(), raft.Term(s.term())
	t.wantSafe(s.commit() < last, "Commit rule: a majority must have the entry (LEAD-4)", "server 1 has appended entry %d, no other server has it, and it is committed", last)
	s.ack(2)
	s.ackUpTo(2, last) // a duplicated reply
	t.wantSafe(s.commit() < last, "Commit rule: a majority must have the entry (LEAD-4)", "two of five servers have entry %d, one of them has said so twice, and it is committed", last)
	// No follower sends this Term with this AskedTerm. The check does, to see which of the two the leader compares.
	s.receive(3, raft.AppendEntriesReply{Term: term, Success: true, AskedTerm: earlier, MatchIndex: raft.Index(last)})
	t.wantSafe(s.commit() < last, "Commit rule: replies to an earlier leadership do not count", "server 3 has confirmed entry %d of another term's leader; it may have lost it since, and it is committed", last)
	s.ack(4)
	t.Want(s.commit() == last, majorityIsEnough, "three of five servers have entry %d, and commitIndex is %d", last, s.commit())

	s.submit("x=2")
	s.heartbeatTimeout()
	s.submit("x=3")
	s.ackUpTo(2, last+1)
	s.ack(4)
	t.wantBoth(s.commit() <= last+1, s.commit() >= last+1, "Liveness: a leader commits what a majority has, although its log has grown since (LEAD-4)",
		"three of five servers have entry %d, two have entry %d, and commitIndex is %d; while clients keep writing, nothing would be committed", last+1, last+2, s.commit())

	s = t.start(4)
	s.elect(2)
	s.submit("x=1")
	s.ack(2)
	t.wantSafe(s.commit() < s.last(), "Commit rule: half of the servers are not a majority (LEAD-4)", "two of four servers have entry %d, and it is committed", s.last())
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
	t.wantSafe(s.commit() <= last, "Commit rule: a duplicated reply acknowledges nothing new (LEAD-3)", "commitIndex is %d", s.commit())
}

// refusalCommitsNothing gives the leader an earlier entry, because no follower can refuse PrevLogIndex 0.
func refusalCommitsNothing(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1)
	s.elect(1)
	s.heartbeatTimeout()
	s.refuse(3, s.latestRequest(3), 0)
	t.wantSafe(s.commit() == 0, "Commit rule: a refusal acknowledges no entries (LEAD-3)", "commitIndex is %d", s.commit())
}

func figure8(t *T) {
	s := t.start(5)
	s.append(2, 2, 0, 0, 0, 1, 2)
	s.elect(2)
	s.ackShortened(2, 2, 3)
	t.wantSafe(s.commit() == 0, "Commit rule: copies of an older term's entry commit nothing (§5.4.2, Figure 8)",
		"server 1 leads term %d; three of five servers have entry 2 of term 2, and commitIndex is %d", s.term(), s.commit())
	s.submit("x=1")
	s.ack(2)
	s.ack(3)
	t.Want(s.commit() == s.last(), "Commit rule: an entry of the leader's own term commits all before it (§5.4.2)",
		"three of five servers have entry %d of the leader's own term, and commitIndex is %d", s.last(), s.commit())
}

// inherited checks that a new leader commits the entries of a dead one, without a command
// of a client.
func inherited(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1)
	s.elect(1)
	s.ack(2)
	s.ack(3)
	t.Want(s.commit() >= 2, "Liveness: a leader begins with an entry of its own, which commits those before it (§8)",
		"server 1 has two entries of term 1 and leads term %d; no client sends a command, all servers have all of its %d entries, and commitIndex is %d", s.term(), s.last(), s.commit())
}

// shortMessage is for leaders that do not send all entries at once.
func shortMessage(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	s.append(3, 2, 1, 1, 3) // a new leader that shares only the first entry, as far as this message tells
	t.wantSafe(s.commit() <= 1, "Commit rule: a follower commits up to the last entry of the message (AE-5)",
		"server 1 has three entries; the leader of term 2 says commit 3, and that the logs are equal up to 1; now commitIndex is %d", s.commit())
}

func followersCommit(t *T) {
	s := t.start(3)
	s.append(2, 1, 0, 0, 0, 1, 1, 1)
	s.append(3, 2, 1, 1, 3, 2, 2, 2)
	t.wantBoth(s.commit() <= 3, s.commit() >= 3, "Commit rule: a follower learns from the leader what is committed (AE-5)", "the leader says commit 3, and the message reaches up to index 4; commitIndex is %d", s.commit())
	s.append(3, 2, 1, 1, 2) // late
	t.wantSafe(s.commit() == 3, "Committed stays committed", "an older message says commit 2, and commitIndex has gone from 3 to %d", s.commit())

	var applied []int
	s = t.start(3)
	for commit := range 4 {
		for _, e := range s.append(2, 1, 0, 0, commit, 1, 1, 1).Commit {
			applied = append(applied, e.Index)
		}
	}
	inOrder := slices.Equal(applied, []int{1, 2, 3}[:min(len(applied), 3)])
	t.wantBoth(inOrder, len(applied) == 3, "What is committed is applied, each entry once and in order (ALL-1)", "commitIndex went from 0 to 3, and these entries were applied: %v", applied)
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
			t.Want(len(args.Entries) <= 4, "A message has at most four entries", "%s; it sends server 2 %d entries", s.t.step, len(args.Entries))
			if r := leaderRequest(m); reach(r) > match {
				request, match = r, reach(r)
			}
		}
		t.Want(match > before, "A follower catches up without waiting for heartbeats", "%s; server 2 has %d of %d entries, and gets no more", s.t.step, match, s.last())
		answer = s.accept(2, request)
	}
}

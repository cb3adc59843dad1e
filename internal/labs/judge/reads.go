package judge

import (
	"fmt"
	"slices"
	"time"

	"raftkv/internal/labs/raftwire"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The checks of part 7 for reads.

// hasReadIndex checks that a read has got a read index between atLeast and the end of the log.
func (s *scriptedServer) hasReadIndex(read, atLeast int, why string) {
	s.t.Want(s.readAllowed(read), "Reads: a leader that a majority answers gives the read its read index (READ-2)", "%s, and read %d has no read index", why, read)
	index := s.reads[read].Index
	s.t.wantBoth(atLeast <= index, index <= s.last(), "Reads: the read index covers every entry that was committed when the read arrived (READ-1, READ-2)",
		"entry %d was committed before read %d arrived, and the log ends at %d; the read index is %d", atLeast, read, s.last(), index)
}

func readsWithMajority(t *T) {
	const property = "Reads: a leader can be deposed and not know it, so a majority must answer first (READ-2)"
	s := t.startEmpty(5)
	s.lead(2, 3)
	s.submit("x=1")
	s.confirm(s.last(), 2, 3)
	last := s.last()
	one, two := s.read(), s.read()
	t.Want(s.last() == last, "Reads add no entry to the log", "two reads have arrived, and the log has grown from %d entries to %d", last, s.last())
	t.wantSafe(!s.readAllowed(one), property, "no follower has answered since read %d arrived, and it has its read index", one)
	s.answerRounds(last, 2, 2)
	t.wantSafe(!s.readAllowed(one), property, "one of four followers has answered, several times, and read %d has its read index", one)
	s.answerRounds(last, 4, 2)
	s.hasReadIndex(one, last, "three of five servers have answered")
	s.hasReadIndex(two, last, "three of five servers have answered")

	s = t.startEmpty(4)
	s.lead(2, 3)
	read := s.read()
	s.answerRounds(s.last(), 2)
	t.wantSafe(!s.readAllowed(read), property, "two of four servers have answered, with the leader; half is not a majority, and read %d has its read index", read)
	s.answerRounds(s.last(), 2, 3)
	s.hasReadIndex(read, 1, "three of four servers have answered")

	s = t.startEmpty(1)
	s.timeOut()
	read = s.read()
	s.answerRounds(s.last())
	s.hasReadIndex(read, 1, "server 1 is alone, and so a majority")
}

// repliesRepeatRound checks that a follower copies the field Round of a request into its reply. A leader
// numbers its rounds of heartbeats, and uses that number to tell which reads a reply confirms.
func repliesRepeatRound(t *T) {
	const property = "Reads: every reply of a follower repeats the Round of its request (READ-2)"
	s := t.startEmpty(3)
	for prev := range raft.Index(2) { // the follower accepts the first request, and refuses the second
		reply, _ := lastSent[raft.AppendEntriesReply](s.deliver(2, raft.AppendEntriesArgs{Term: 2, LeaderID: 2, PrevLogIndex: prev, PrevLogTerm: raft.Term(prev), Round: 7}), 2)
		t.Want(reply.Round == 7, property, "%s, and replies %s", t.step, rafttest.Describe(reply))
	}
	args := s.snapshotArgs(2, 2, snapshotOf(5, 1))
	args.Round = 8
	reply, _ := lastSent[raft.InstallSnapshotReply](s.deliver(2, args), 2)
	t.Want(reply.Round == 8, property, "%s, and replies %s", t.step, rafttest.Describe(reply))

	const oldRound = "Reads: the refusal of an old request must not confirm a round of the present term (READ-2)"
	args.Term = 1
	reply, _ = lastSent[raft.InstallSnapshotReply](s.deliver(2, args), 2)
	t.wantSafe(reply.AskedTerm != 2 || reply.Round == 0, oldRound, "%s, and replies %s", t.step, rafttest.Describe(reply))
	refusal, _ := lastSent[raft.AppendEntriesReply](s.deliver(2, raft.AppendEntriesArgs{Term: 1, LeaderID: 2, Round: 9}), 2)
	t.wantSafe(refusal.AskedTerm != 2 || refusal.Round == 0, oldRound, "%s, and replies %s", t.step, rafttest.Describe(refusal))
}

// snapshotConfirmsRound runs the same read twice. If a reply to AppendEntries confirms the read, a reply
// to InstallSnapshot must confirm it, too.
func snapshotConfirmsRound(t *T) {
	confirmed := func(bySnapshot bool) bool {
		s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 3, Snapshot: snapshotOf(4, 2)})
		s.lead(3)
		s.snapshotFor(0)
		read := s.read()
		if args := s.snapshotFor(0); bySnapshot {
			s.accept(2, args)
		} else {
			s.accept(3, s.request(3))
		}
		return s.readAllowed(read)
	}
	t.Want(!confirmed(false) || confirmed(true), "Reads: InstallSnapshot carries the round, too, and its reply counts like the reply to a heartbeat (READ-2)",
		"server 2 of three has answered a snapshot that left after a read arrived, and the read still waits")
}

// readsUnderLoad checks that a read finishes although clients keep writing or reading. The follower
// answers each request only after the next command or read has arrived.
func readsUnderLoad(t *T) {
	for _, load := range []struct {
		why  string
		next func(*scriptedServer)
	}{
		{"clients keep writing", func(s *scriptedServer) { s.submit("x=1") }},
		{"clients keep reading", func(s *scriptedServer) { s.read() }},
	} {
		s := t.startEmpty(3)
		s.lead(2)
		s.submit("x=1")
		read := s.read()
		for i := 0; !s.readAllowed(read); i++ {
			t.Want(i < 10, "Liveness: a read waits only for its own round, and not for later commands or reads (READ-2)",
				"%s; server 2 of three has answered ten heartbeats that left after read %d arrived, and the read still waits", load.why, read)
			s.heartbeatTimeout()
			request := s.request(2)
			load.next(s)
			s.accept(2, request)
		}
	}
}

// roundOfEarlierTerm delivers replies to requests that the leader sent before it restarted. Their round
// numbers are higher than the current round, because a leader counts from 0 in each term.
func roundOfEarlierTerm(t *T) {
	s := t.startFromDisk(3, raft.PersistentState{CurrentTerm: 4, VotedFor: 1, Snapshot: snapshotOf(1, 4)})
	s.lead(2)
	read := s.read()
	s.heartbeatTimeout()
	for match, term := range []raft.Term{raft.Term(s.term()), 4} { // a follower that is in the new term refuses the old request
		s.deliver(2, raft.AppendEntriesReply{Term: term, Success: match > 0, AskedTerm: 4, MatchIndex: raft.Index(match), Round: 99})
		s.deliver(3, raft.InstallSnapshotReply{Term: term, AskedTerm: 4, MatchIndex: raft.Index(match), Round: 99})
		t.wantSafe(!s.readAllowed(read), "Reads: replies to requests of an earlier term do not confirm a read (READ-2)",
			"server 1 led term 4, has restarted, and leads term %d; late replies to round 99 of term 4 arrive, and read %d has its read index", s.term(), read)
	}
}

func olderHeartbeat(t *T) {
	const property = "Reads: only the answers to messages that were sent after a read arrived confirm it (READ-2)"
	s := t.startEmpty(3)
	s.lead(2)
	for range 2 { // once before the leader has served any read, and once afterwards
		s.heartbeatTimeout()
		before := map[int]raft.Body{2: s.request(2), 3: s.request(3)}
		read := s.read()
		s.accept(2, before[2])
		s.accept(3, before[3])
		t.wantSafe(!s.readAllowed(read), property, "both followers answer a heartbeat that left before read %d arrived; they may have elected a new leader since, and the read has its read index", read)
		s.answerRounds(s.last(), 2)
		s.hasReadIndex(read, 1, "server 2 has answered later heartbeats")
	}

	first := s.read()
	s.heartbeatTimeout()
	between := s.request(2)
	second := s.read()
	s.accept(2, between)
	t.wantSafe(!s.readAllowed(second), property, "server 2 answers a heartbeat that left after read %d and before read %d, and read %d has its read index", first, second, second)
	s.answerRounds(s.last(), 3)
	s.hasReadIndex(first, 1, "server 3 has answered later heartbeats")
	s.hasReadIndex(second, 1, "server 3 has answered later heartbeats")
}

// overtakenReply confirms a read in two separate runs with the same replies. The second run also has a
// delayed older reply among them, which must not change the result.
func overtakenReply(t *T) {
	confirmed := func(withOld bool) bool {
		s := t.startEmpty(5)
		s.lead(2, 3)
		old := s.request(2)
		read := s.read()
		s.confirm(s.last(), 2)
		if withOld {
			s.accept(2, old)
		}
		s.accept(3, s.request(3))
		return s.readAllowed(read)
	}
	t.Want(!confirmed(false) || confirmed(true), "Reads: a late reply does not take back a follower's answer to a later round (READ-2)",
		"servers 2 and 3 of five have answered the round of a read; an older reply of server 2 came in between, and the read still waits")
}

func readsAfterOwnEntry(t *T) {
	for _, c := range []struct{ known, compacted int }{{0, 0}, {1, 0}, {1, 1}} {
		known := c.known
		s := t.startEmpty(3)
		s.append(2, 1, 0, 0, known, 1, 1) // server 2 has committed entry 2, but has not told server 1
		if c.compacted > 0 {
			s.compact(c.compacted)
		}
		s.win(3)
		read := s.read()
		for range maxRounds {
			s.heartbeatTimeout()
			s.refuse(3, s.request(3), c.compacted)
			s.refuse(2, s.request(2), c.compacted)
		}
		// The read can wait, or be refused, or get the index of the leader's empty entry.
		tooEarly := func() {
			t.wantSafe(!s.readAllowed(read) || s.reads[read].Index >= 2, "Reads: a new leader does not know what is committed until it has committed an entry of its own term (READ-1)",
				"the old leader may have committed entry 2; server 1 had commitIndex %d when it became the leader, and gives a read the read index %d", known, s.reads[read].Index)
		}
		tooEarly()
		s.answerRounds(s.last(), 3)
		tooEarly()
		_, answered := s.reads[read]
		t.Want(answered, "Reads: each read gets one answer", "a read has waited for the first entry of the new leader; that is committed, and the read still waits")

		s.compact(s.last())
		read = s.read()
		s.answerRounds(s.last(), 3)
		s.hasReadIndex(read, s.last(), "the leader's own entry is the last one in its snapshot, a majority has answered")
	}
}

// wantReadsRefused checks that each of the reads has got a NotLeaderError that does not name server 1.
func (s *scriptedServer) wantReadsRefused(why string, reads ...int) {
	for _, read := range reads {
		answer, ok := s.reads[read]
		s.t.wantBoth(!s.readAllowed(read), ok, "Reads: a server that does not lead, or no longer does, answers each read with an error (READ-4)",
			"%s; read %d is answered: %t, with an error: %t", why, read, ok, answer.Refused)
		s.t.Want(answer.Leader != nil, "Reads: the error is a *NotLeaderError, so that the client asks another server (READ-4)", "%s; read %d gets another error", why, read)
		s.t.Want(*answer.Leader != 1, "Reads: a server that does not lead must not name itself as the leader (READ-4)", "%s; the error of read %d sends the client back to server 1", why, read)
	}
}

func readsOfNoLeader(t *T) {
	s := t.startEmpty(3)
	s.append(2, 1, 0, 0, 1, 1)
	s.wantReadsRefused("server 1 is a follower", s.read())
	named := *s.reads[s.lastRead].Leader
	t.Want(named == 2, "Reads: a follower names its leader in the error (READ-4)", "server 1 follows server 2, and names %s", who(named))
	s.campaign(3)
	s.wantReadsRefused("server 1 is a candidate", s.read())

	s.lead(3)
	one, two := s.read(), s.read()
	s.heartbeat(2, s.term()+1)
	s.wantReadsRefused("server 1 has heard a newer leader", one, two)

	s.lead(3) // server 1 must not answer the two refused reads again
	read := s.read()
	t.wantSafe(!s.readAllowed(read), "Reads: replies to requests of an earlier term do not confirm a read (READ-2)", "server 1 leads again; no follower has answered since read %d arrived, and it has its read index", read)
	s.stopsLeading("Quorum check: a leader that hears no server steps down (PV-3)", "no follower answers", func() {})
	s.wantReadsRefused("server 1 has failed its quorum check", read)
}

// get asks the service for x.
func (s *scriptedServer) get() func() (rafttest.Answer, bool) {
	return s.call(rafttest.Request{Op: "get", Key: "x", ClientID: 2, RequestID: 1})
}

// slowStore returns a leader that has committed x=1 as entry 2, although its service has not applied
// that entry yet. It also returns the answer function of a get that has its read index and waits for the
// entry.
func (t *T) slowStore() (*scriptedServer, func() (rafttest.Answer, bool)) {
	t.arguments(true)
	s := t.startEmpty(3)
	s.lead(2)
	s.delayEntries = true
	s.call(rafttest.Request{Op: "put", Key: "x", Value: "1", ClientID: 1, RequestID: 1})
	s.confirm(s.last(), 2)
	answer := s.get()
	s.answerRounds(s.last(), 2)
	a, ok := answer()
	t.wantBoth(a.Result != rafttest.OK, !ok, "Reads: a get waits until the store has applied its read index (READ-3)", "x=1 is committed, and still on its way to the store; a get that came later is answered: %v", a)
	return s, answer
}

func (t *T) wantValue(answer func() (rafttest.Answer, bool), value, why string) {
	a, ok := answer()
	t.wantBoth(a.Result != rafttest.OK || a.Value == value && a.Found, ok && a.Result == rafttest.OK, "Reads: a get is answered as soon as the store has applied its read index (READ-3)",
		"%s, and x is %s; the get is answered: %t, %v", why, value, ok, a)
}

func getWaitsForStore(t *T) {
	s, one := t.slowStore()
	two := s.get()
	s.answerRounds(s.last(), 2)
	t.explain("answerReads locks kvs.mu, which its caller holds, or it sends on a channel without a buffer", s.releaseEntries)
	t.wantValue(one, "1", "the store has applied the read index")
	t.wantValue(two, "1", "the store has applied the read index of two gets")
	t.explain("answerReads does not delete the subscription that it has answered, sends that get another result, and finds its channel full", func() {
		three := s.get()
		s.answerRounds(s.last(), 2)
		t.wantValue(three, "1", "the store had applied the read index before the get came, and no other entry follows")
		s.delayEntries = false
		for request := 2; request <= 3; request++ {
			s.call(rafttest.Request{Op: "put", Key: "x", Value: "2", ClientID: 1, RequestID: request})
			s.confirm(s.last(), 2)
		}
	})
}

// getFindsEmptyValue reads a key before it exists, and when its value is empty.
func getFindsEmptyValue(t *T) {
	t.arguments(true)
	s := t.startEmpty(3)
	s.lead(2)
	want := func(found bool, why string) {
		answer := s.get()
		s.answerRounds(s.last(), 2)
		a, ok := answer()
		t.wantBoth(a.Result != rafttest.OK || a.Value == "" && a.Found == found, ok && a.Result == rafttest.OK, "Results: a get says whether the key has a value, and an empty value is a value",
			"%s; the get is answered: %t, with the value %q and found %t", why, ok, a.Value, a.Found)
	}
	want(false, "the store has applied only the leader's empty entry, so x is missing")
	s.call(rafttest.Request{Op: "put", Key: "x", ClientID: 1, RequestID: 1})
	s.confirm(s.last(), 2)
	want(true, `x was set to ""`)
}

// getTakesLock checks that a get takes the service's lock. It runs the student's program in a mode that
// starts a get in another goroutine while the service applies an entry.
func getTakesLock(t *T) {
	t.program.Args = append(slices.Clone(t.args), raftwire.Overlap)
	t.step = "server 1: a get arrives while the service applies an entry"
	t.Logf("%s", t.step)
	var overlaps bool
	t.program.Run().Ask(struct{}{}, &overlaps)
	t.Want(!overlaps, "Concurrency: createReadSubscription holds kvs.mu, because each request has its own goroutine",
		"a get has used the maps of the service while apply held the lock; on a real server, two requests at once end in \"concurrent map writes\"")
}

func getAfterSnapshot(t *T) {
	s, answer := t.slowStore()
	snapshot := t.takeSnapshots(s.term()+1, 8, putEntry)[0]
	s.install(2, s.term()+1, snapshot)
	t.wantValue(answer, fmt.Sprint(snapshot.Index), "a snapshot has taken the store past the read index")
}

// cutOffLeaderReads isolates the leader, and lets the other servers elect a new leader before the old
// leader fails its quorum check. The old leader must not answer a get with its stale value.
func cutOffLeaderReads(t *T) {
	c := t.services(3)
	a, b := c.Client(), c.Client()
	a.Put("x", "first")
	a.Get("x")
	old := c.WaitForLeader()
	for _, w := range c.Waiting() {
		if w.From == old.ID() && w.Text == "contact timer" {
			// Run until the leader has just made a quorum check. The replies to the next put then let it
			// pass the following quorum check, too, so it stays the leader for as long as possible.
			c.RunFor(w.At - c.Now())
		}
	}
	a.Put("x", "old")
	c.Isolate(old)
	c.RunFor(rafttest.ElectionTimeout + rafttest.MaxDelay) // until the followers give votes again
	c.TimeOut(c.Others(old)[0])
	b.AskFirst(c.WaitForLeader())
	b.Put("x", "new")
	a.AskFirst(old)
	got := a.Get("x")
	t.wantSafe(got == "new", "Linearizability: a leader that is cut off answers no get (READ-2)", "x=new was written; a client that knows the old leader, which is cut off, reads x=%s", got)
	c.Heal()
	c.Expect("x", "new")
}

// lease checks the optional extra step of part 7, lease reads. After a majority has confirmed a read, the
// followers grant no votes for a while, so further reads during that time need no round of heartbeats.
func lease(t *T) {
	const start = time.Second
	s := t.startEmpty(3)
	s.lead(2)
	s.readAt(start)
	read := s.readAt(start + leaseTime/10)
	t.wantSafe(!s.readAllowed(read), "Lease: it begins only when a majority has answered (LEASE-1)", "no follower has answered the round of the first read, and the second read has its read index")
	s.answerRounds(s.last(), 2)
	s.submit("x=1")
	s.confirm(s.last(), 2)
	read = s.readAt(start + leaseTime*9/10)
	t.Want(s.readAllowed(read), "Lease: while it lasts, a read needs no round (LEASE-1)", "a majority has confirmed a read; read %d arrives before the LeaseEnd of that one, and must wait", read)
	s.hasReadIndex(read, s.last(), "the lease lasts")
	read = s.readAt(start + leaseTime*12/10)
	t.wantSafe(!s.readAllowed(read), "Lease: it ends with the LeaseEnd of the latest read that a majority has confirmed (LEASE-1)",
		"read %d arrives after that time, and has its read index at once; a read under the lease does not make the lease longer", read)
	s.answerRounds(s.last(), 2)
	s.hasReadIndex(read, s.last(), "a majority has answered")

	s.deliver(2, raft.AppendEntriesReply{Term: raft.Term(s.term() + 1), AskedTerm: raft.Term(s.term())})
	s.wantReadsRefused("server 1 had a lease, and is deposed", s.readAt(start+leaseTime*13/10))
	s.win(2)
	read = s.readAt(start + leaseTime*14/10)
	t.wantSafe(!s.readAllowed(read), "Lease: it ends with the leadership (LEASE-1)", "server 1 leads a new term and has committed nothing in it; read %d has its read index from the old lease", read)
}

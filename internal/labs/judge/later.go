package judge

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"raftkv/internal/labs/raftwire"
	part3 "raftkv/part3-persistence"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// laterBodies are the message types of parts 6 to 8; parts 6 and 7 use only some of them. Vote messages
// are decoded into the types of part 3, so that the helpers for the earlier parts can read them.
var laterBodies = []any{
	part3.RequestVoteArgs{}, part3.RequestVoteReply{}, raft.PreVoteArgs{}, raft.PreVoteReply{},
	raft.AppendEntriesArgs{}, raft.AppendEntriesReply{}, raft.InstallSnapshotArgs{}, raft.InstallSnapshotReply{},
	raft.TimeoutNowArgs{},
}

// arguments sets the command-line arguments of the servers that the check starts after this call. If
// service is true, the servers run the key/value service on top of Raft. founders are the IDs of the
// cluster's first voters; if there are none, all servers are voters.
func (t *T) arguments(service bool, founders ...int) {
	t.withService = service
	t.program.Args = slices.Concat(t.args, rafttest.Map(founders, func(id int) string { return fmt.Sprint(id) }))
	if service {
		t.program.Args = append(t.program.Args, raftwire.Service)
	}
}

// services starts n servers with the student's Raft and the student's service.
func (t *T) services(n int, founders ...int) *rafttest.KV {
	t.arguments(true, founders...)
	return rafttest.NewKVSeed(t, t.seed, n, t.startNode)
}

// scriptedServer is a single server of part 6, 7 or 8 that runs the student's code. The check plays the
// rest of the cluster: it makes up the messages of the other servers, and fires the timers. A
// scriptedServer tracks what a state machine would have applied.
type scriptedServer struct {
	*server
	applied        int              // the last index that the state machine has applied
	delayedEntries []rafttest.Entry // committed, and not yet given to the service
	delayEntries   bool             // delay committed entries until releaseEntries is called

	logEnds    [3]int // the last index of the snapshot, and the last index and term of the log
	logChanged bool   // the latest event has changed logEnds, or has started the server

	preVote  raft.PreVoteArgs        // the latest pre-vote request that the server has sent
	reads    map[int]raftwire.Output // the server's answers to reads, by the number of the read
	lastRead int

	askInstead int   // the leader that the latest refusal of a change has named
	requested  []int // the voters of the latest beginChange
}

// startFromDisk starts server 1 of a cluster of n servers, with the given state on its disk.
func (t *T) startFromDisk(n int, saved raft.PersistentState) *scriptedServer {
	s := &scriptedServer{server: &server{t: t}, logEnds: [3]int{-1}, reads: map[int]raftwire.Output{}}
	if saved.CurrentTerm != 0 {
		saved.Snapshot = t.withVoters(saved.Snapshot, n)
		s.disk.Saved, _ = json.Marshal(saved) // cannot fail for numbers and bytes
	}
	s.after = s.observe
	s.begin(n)
	return s
}

// startEmpty starts server 1 of n with an empty disk.
func (t *T) startEmpty(n int) *scriptedServer { return t.startFromDisk(n, raft.PersistentState{}) }

// observe is called after each event. It records the server's pre-vote, and checks what the
// server delivers to its state machine.
func (s *scriptedServer) observe(d did) {
	ends := [3]int{s.covered(), s.last()}
	if log := s.node.Log(); len(log) > 0 {
		ends[2] = log[len(log)-1].Term
	}
	s.logEnds, s.logChanged = ends, ends != s.logEnds
	for _, m := range d.SendAfter {
		if args, ok := bodyOf(m).(raft.PreVoteArgs); ok {
			s.preVote = args
		}
	}
	if s.t.withService {
		if s.delayedEntries = append(s.delayedEntries, d.Commit...); !s.delayEntries {
			s.releaseEntries()
		}
		return
	}
	for _, data := range s.node.Output() {
		var o raftwire.Output
		s.t.Want(json.Unmarshal(data, &o) == nil, "The program's output must be readable",
			s.lastStep.got("%q", data).want("JSON that the judge can decode"))
		if o.Change {
			s.askInstead = *cmp.Or(o.Leader, new(0))
			continue
		}
		if o.Read != 0 {
			_, twice := s.reads[int(o.Read)]
			s.t.Want(!twice, oneResultPerRead,
				given("server 1 has already returned a result for the read with ID %d", o.Read).
					when("%v", s.lastStep.event).
					got("it returns a second result for that read").want("no further result for that read"))
			s.reads[int(o.Read)] = o
			continue
		}
		s.t.Logf("server 1: it delivers a snapshot up to entry %d", o.Index)
		s.t.wantSafe(o.Index >= s.applied, "State machine safety: a snapshot must not roll the state machine back (SNAP-5)",
			s.lastStep.
				got("it delivers a snapshot that ends at entry %v", o.Index).
				want("no such snapshot, because entry %v is already applied", s.applied))
		if index, term := s.node.Snapshot(); index == o.Index {
			s.t.Want(o.Term == term, "Snapshots: the state machine must get a snapshot with the index and term of its last entry",
				s.lastStep.compare(equal("the Term of the snapshot's CommitEntry", o.Term, term)))
		}
		s.applied = o.Index
	}
	for _, e := range d.Commit {
		next := phrasef("entry %v comes next, because the state machine has everything up to index %v", s.applied+1, s.applied)
		if s.applied < s.covered() {
			next = phrasef("it first delivers its snapshot up to entry %v, with the Kind EntrySnapshot", s.covered())
		}
		s.t.wantSafe(e.Index == s.applied+1, "State machine safety: each entry must be applied once, in order, even around a snapshot (ALL-1)",
			s.lastStep.got("it delivers entry %v to the state machine as an ordinary entry", e.Index).want("%v", next))
		s.applied++
	}
}

// releaseEntries gives the service the committed entries that were delayed.
func (s *scriptedServer) releaseEntries() {
	for _, e := range s.delayedEntries {
		s.t.Logf("server 1: the service applies entry %d", e.Index)
		s.t.lastStep = when("the service applies entry %d", e.Index)
		s.node.Apply(e)
	}
	s.delayedEntries = nil
}

// event gives the consensus module an event that package rafttest cannot send, such as Compact or Read.
func (s *scriptedServer) event(what string, event raft.Event) did {
	data, _ := json.Marshal(program.EncodeBody(event)) // cannot fail for numbers and bytes
	return s.do(what, func() rafttest.Effects { return s.node.Input(data) })
}

// call gives the service a request. It returns a function that returns the answer.
func (s *scriptedServer) call(r rafttest.Request) (answer func() (rafttest.Answer, bool)) {
	s.recordCall(r, &answer)
	s.do(fmt.Sprint("a client sends ", words(commandOf(r))), func() (e rafttest.Effects) {
		answer, e = s.node.Call(r)
		return e
	})
	return answer
}

// lastSent returns the last message of type B that the server under test has sent to the given recipient
// during an event. d holds what the server did in that event.
func lastSent[B any](d did, to int) (body B, ok bool) {
	for _, m := range slices.Backward(d.SendAfter) {
		if m.To != to {
			continue
		}
		if body, ok := bodyAs[B](m); ok {
			return body, true
		}
	}
	return body, false
}

// replicate delivers an AppendEntries with these entries, which follow the entry at index prev with term
// prevTerm.
func (s *scriptedServer) replicate(from, term, prev, prevTerm, commit int, list ...raft.LogEntry) did {
	return s.offer(from, term, prev, prevTerm, raft.AppendEntriesArgs{
		Term: raft.Term(term), LeaderID: raft.ServerID(from), PrevLogIndex: raft.Index(prev), PrevLogTerm: raft.Term(prevTerm),
		Entries: list, LeaderCommit: raft.Index(commit),
	})
}

// commands returns entries with these terms.
func commands(terms ...raft.Term) []raft.LogEntry {
	return rafttest.Map(terms, func(term raft.Term) raft.LogEntry {
		return raft.LogEntry{Term: term, Command: fmt.Appendf(nil, "t%d", term)}
	})
}

// request returns the latest request to a follower.
func (s *scriptedServer) request(to int) raft.Body {
	why := s.lastStep
	if s.requested != nil {
		why.situation = phrasef("server 1 is the leader, and has accepted a request to change the voters to %v", s.requested)
	}
	s.t.Want(s.latestRequest(to) != nil, "Heartbeats: a leader must send to every voter, and to every server that is catching up (LEAD-1)",
		why.got("it has sent nothing to server %v", to).want("a request to server %v", to))
	s.script.pick(to)
	return s.latestRequest(to)
}

// contactTimeout fires the contact timer if it is running. That timer fires after the minimum election
// timeout. It tells a follower that it has not heard a leader recently, and it makes a leader check that a
// majority still answers.
func (s *server) contactTimeout() {
	if s.contactRuns {
		s.contactRuns = false
		s.do("its contact timer fires", func() rafttest.Effects { return s.node.ContactTimeout() })
	}
}

// timeOut fires the contact timer and then the election timer, as if no leader had been heard.
func (s *server) timeOut() did {
	s.contactTimeout()
	s.electionRuns = false
	return s.do("its election timer fires", func() rafttest.Effects { return s.node.ElectionTimeout() })
}

// answerPreVote answers a pre-vote.
func (s *server) answerPreVote(from int, args raft.PreVoteArgs, yes bool) did {
	return s.deliver(from, raft.PreVoteReply{Term: args.Term, VoteGranted: yes, AskedTerm: args.Term, Attempt: args.Attempt})
}

// campaign makes the server a candidate, with the pre-votes of these servers.
func (s *scriptedServer) campaign(voters ...int) {
	s.timeOut()
	for _, from := range voters {
		s.answerPreVote(from, s.preVote, true)
	}
	s.is("candidate", given("server 1 has asked for pre-votes").when("it gets them from %v, which completes a quorum", servers(voters)))
}

// win makes the server a leader, with the pre-votes and votes of these servers.
func (s *scriptedServer) win(voters ...int) {
	s.campaign(voters...)
	for _, from := range voters {
		s.granted(from, s.term())
	}
	s.is("leader", given("server 1 is a candidate").when("it gets votes from %v, which completes a quorum", servers(voters)))
}

// lead is like win, but the same servers then confirm the leader's first entry, which commits it.
func (s *scriptedServer) lead(voters ...int) {
	s.win(voters...)
	s.confirm(s.last(), voters...)
}

func (s *server) leads() bool { return s.node.Status().State == "leader" }

// hasStoppedHeartbeats checks that a leader that has just stepped down sends no more heartbeats.
func (s *scriptedServer) hasStoppedHeartbeats() {
	const property = "Timers: a leader that steps down must stop its heartbeat timer, as becomeFollower does"
	if s.heartbeatRuns { // a running timer is harmless if the server ignores it
		s.t.explain("It stepped down without stopping its heartbeat timer, which becomeFollower would have done", func() {
			s.t.Want(len(s.heartbeatTimeout().SendAfter) == 0, property,
				given("server 1 has stepped down, but its heartbeat timer is still running").
					when("that timer fires").
					got("it sends heartbeats").
					want("it sends nothing"))
		})
	}
}

// read begins a read and returns its number. Reads are a minute apart on the server's clock, so no lease
// from an earlier read is still valid.
func (s *scriptedServer) read() int { return s.readAt(time.Duration(s.lastRead+1) * time.Minute) }

// leaseTime is the length of the lease that a confirmed read gives to the leader: Read.LeaseEnd is this
// long after the read's arrival.
const leaseTime = 100 * time.Millisecond

// readAt begins a read at this time of the server's clock.
func (s *scriptedServer) readAt(now time.Duration) int {
	s.lastRead++
	s.recordRead(s.lastRead)
	s.event(fmt.Sprintf("read %d arrives at %v", s.lastRead, now), raft.Read{ID: raft.ReadID(s.lastRead), Now: now, LeaseEnd: now + leaseTime})
	return s.lastRead
}

// readAllowed reports whether the server has given a read its read index.
func (s *scriptedServer) readAllowed(read int) bool {
	answer, ok := s.reads[read]
	return ok && !answer.Refused
}

// maxRounds is how many heartbeats a check waits for a read or a membership change to make progress. One
// heartbeat is not enough, because a correct leader can batch reads into a later round.
const maxRounds = 3

// answerRounds lets the given followers answer maxRounds heartbeats. Each reply says that the follower has
// the leader's log up to the index match.
func (s *scriptedServer) answerRounds(match int, followers ...int) {
	for range maxRounds {
		s.confirm(match, followers...)
	}
}

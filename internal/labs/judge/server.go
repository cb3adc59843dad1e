package judge

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	raft "raftkv/part3-persistence"
	part8 "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// bodies are the messages of part 3. Those of parts 1 and 2 have some of their fields, and
// ignore the others.
var bodies = []raft.Body{raft.RequestVoteArgs{}, raft.RequestVoteReply{}, raft.AppendEntriesArgs{}, raft.AppendEntriesReply{}}

// reader returns the program.Program.Read for these messages.
func reader[B any](bodies []B) func(json.RawMessage) any {
	return func(data json.RawMessage) any {
		body, err := program.DecodeBody(data, bodies)
		if err != nil {
			panic(rafttest.Failure(fmt.Sprintf("sends a message that cannot be read: %v", err)))
		}
		return body
	}
}

// server is a single server without a cluster. It has the number 1.
type server struct {
	t    *T
	node *program.Node
	disk program.Disk
	size int // of its cluster

	electionRuns, heartbeatRuns, contactRuns bool // which timers are running
	latest                                   did  // in the latest event

	lastStep occasion // its latest event and its state before that event, which can begin an Account
	cast     castVote

	sent            []rafttest.Message   // everything that it has sent
	sentByStep      [][]rafttest.Message // the same, with a list for each step
	sentBeforeReply map[int]int          // by server: how long sent was when that server's latest message arrived

	after func(did) // can be nil; gets what the server did after each event

	script *script // nil unless the run is recorded
}

// did is what a server did after an event, also after the disk had written.
type did struct {
	rafttest.Effects // of the whole event; SendAfter has all messages

	early   []rafttest.Message // those that left before the disk had written
	unsaved rafttest.Status    // the state before the disk had written
}

// start starts server 1 of n.
func (t *T) start(n int) *server { return t.restart(n, raft.PersistentState{}) }

// restart starts server 1 of n with something on its disk.
func (t *T) restart(n int, saved raft.PersistentState) *server {
	s := &server{t: t}
	if saved.CurrentTerm != 0 {
		s.disk.Saved, _ = json.Marshal(saved) // numbers and bytes
	}
	s.begin(n)
	return s
}

// begin starts the server as one of n, with its disk.
func (s *server) begin(n int) {
	s.size, s.script, s.sentBeforeReply = n, s.t.newScript(n, s.state), map[int]int{}
	s.t.forgetServers()
	s.boot()
}

// boot starts a process with the server's disk.
func (s *server) boot() {
	var peers []uint64
	for peer := 2; peer <= s.size; peer++ {
		peers = append(peers, uint64(peer))
	}
	what := fmt.Sprintf("it starts in a cluster of %d", s.size)
	if s.disk.Saved != nil {
		what = "it restarts from its disk"
	}
	s.do(what, func() (e rafttest.Effects) {
		s.node, e = s.t.program.Start(1, peers, &s.disk)
		return e
	})
	s.cast = castVote{term: s.term(), candidate: s.node.Status().VotedFor}
}

// do gives the server an event and carries out the effects.
func (s *server) do(what string, event func() rafttest.Effects) (all did) {
	was := s.currentState()
	s.lastStep = given("%v", situation{was, s.t.logless}).when("%s", what)
	if s.node == nil {
		s.lastStep.situation = phrasef("server 1 has %v", savedState(s.disk.Saved))
	}
	s.t.step, s.t.lastStep = "server 1: "+what, s.lastStep
	s.t.Logf("%s", s.t.step)
	all = s.carryOut(what, event)
	s.t.showPrints()
	s.traceStep(was, all)
	s.latest, s.sent, s.sentByStep = all, append(s.sent, all.SendAfter...), append(s.sentByStep, all.SendAfter)
	s.noteTimers(all)
	s.noteVote(what, all)
	if s.after != nil {
		s.after(all)
	}
	return all
}

func (s *server) noteTimers(d did) {
	if d.ContactTimer != rafttest.LeaveTimer {
		s.contactRuns = d.ContactTimer == rafttest.RestartTimer
	}
	if d.HeartbeatTimer != rafttest.LeaveTimer {
		s.heartbeatRuns = d.HeartbeatTimer == rafttest.RestartTimer
	}
	if d.ElectionTimer != rafttest.LeaveTimer {
		s.electionRuns = d.ElectionTimer == rafttest.RestartTimer
	}
}

// carryOut is do without the callback. It records the step also if the server fails in it.
func (s *server) carryOut(what string, event func() rafttest.Effects) (all did) {
	s.script.catchUp()
	defer func() { s.script.stepped(what, all) }()
	e := event()
	all.Effects, all.early, all.unsaved = e, e.Send, s.node.Status()
	all.SendAfter = slices.Concat(e.Send, e.SendAfter)
	for e.Save != nil {
		e = e.Save()
		all.SendAfter = slices.Concat(all.SendAfter, e.Send, e.SendAfter)
		all.Commit = append(all.Commit, e.Commit...)
		all.ElectionTimer = latest(all.ElectionTimer, e.ElectionTimer)
		all.HeartbeatTimer = latest(all.HeartbeatTimer, e.HeartbeatTimer)
		all.ContactTimer = latest(all.ContactTimer, e.ContactTimer)
	}
	return all
}

func latest(before, after rafttest.TimerAction) rafttest.TimerAction {
	if after == rafttest.LeaveTimer {
		return before
	}
	return after
}

// electionTimeout begins an election. From lab 7 on, the other servers first say yes to the pre-vote.
func (s *server) electionTimeout() did {
	before := s.term()
	d := s.timeOut()
	if now := s.node.Status(); !s.t.since("part7") && (now.State == "follower" || now.Term == before) {
		s.t.noteMistake(campaigns.property, s.lastStep.compare(s.roleIs("candidate"), s.termIs(before+1)).explainedIn(campaigns.part, campaigns.id))
	}
	args, asks := lastSent[part8.PreVoteArgs](d, 2)
	for from := 2; asks && from <= s.size && s.term() == int(args.Term); from++ {
		timer := d.ElectionTimer
		d = s.answerPreVote(from, args, true)
		d.ElectionTimer = latest(timer, d.ElectionTimer)
	}
	return d
}

func (s *server) submit(command string) did {
	return s.do("a client submits "+command, func() rafttest.Effects { return s.node.Submit([]byte(command)) })
}

func (s *server) heartbeatTimeout() did {
	s.heartbeatRuns = false
	return s.do("its heartbeat timer fires", func() rafttest.Effects { return s.node.HeartbeatTimeout() })
}

func (s *server) receive(from int, body raft.Body) did { return s.deliver(from, body) }

// deliver gives the server a message of any part.
func (s *server) deliver(from int, body any) did {
	data, _ := json.Marshal(program.EncodeBody(body)) // numbers and bytes
	packet := program.Packet{From: from, Text: data, Body: body}
	if s.t.watchMessage != nil {
		s.t.watchMessage(s, from, data)
	}
	s.script.receive(packet)
	s.sentBeforeReply[from] = len(s.sent)
	return s.do("it "+s.t.describeDelivery(packet), func() rafttest.Effects {
		return s.node.Receive(packet)
	})
}

// heartbeat sends an AppendEntries without entries.
func (s *server) heartbeat(from, term int) did { return s.append(from, term, 0, 0, 0) }

// append sends entries with these terms. They follow the entry prev of term prevTerm.
func (s *server) append(from, term, prev, prevTerm, commit int, terms ...raft.Term) did {
	fits, had := s.fits(term, prev, prevTerm), s.log()
	d := s.offer(from, term, prev, prevTerm, raft.AppendEntriesArgs{
		Term: raft.Term(term), LeaderID: raft.ServerID(from), PrevLogIndex: raft.Index(prev), PrevLogTerm: raft.Term(prevTerm),
		Entries: entries(terms...), LeaderCommit: raft.Index(commit),
	})
	if s.term() < term {
		s.t.noteMistake(newerTerms.property, s.lastStep.compare(s.termIs(term)).explainedIn(newerTerms.part, newerTerms.id))
	}
	// If a server accepts entries for a log that has some already, the scripts have better words for a wrong result.
	if n := len(terms); fits && n > 0 && (s.t.refused || len(had) == 0) && !s.holds(prev+n, int(terms[n-1])) {
		part, id := keepsLog.part, keepsLog.id
		if s.t.since("part6") { // that lab rewrites the log's functions
			part, id = "part6", "append/1"
		} else if s.t.refused {
			part, id = consistency.part, consistency.id
		}
		s.t.noteMistake(appendsEntries,
			s.lastStep.compare(
				verdictOn(d, from, true),
				unless(false, fmt.Sprint("its log has ", logOf(s.log())), fmt.Sprintf("after index %d, its log has %v", prev, logOf(terms)))).
				explainedIn(part, id))
	}
	return d
}

// entries returns entries with these terms.
func entries(terms ...raft.Term) (list []raft.LogEntry) {
	for _, term := range terms {
		list = append(list, raft.LogEntry{Term: term, Command: fmt.Appendf(nil, "t%d", term)})
	}
	return list
}

// reply returns the server's answer to AppendEntries. Without one, the check fails.
func (d did) reply(s *server) raft.AppendEntriesReply {
	for _, m := range d.SendAfter {
		if reply, ok := bodyAs[raft.AppendEntriesReply](m); ok {
			return reply
		}
	}
	s.t.Want(false, "Replies: every AppendEntries must get a reply",
		s.lastStep.got("it sends no reply").want("an AppendEntriesReply"))
	return raft.AppendEntriesReply{}
}

func bodyOf(m rafttest.Message) any { return m.Body.(program.Packet).Body }

// bodyAs returns the body of a message as a B, if its type has the same name. B can be the type of another part.
func bodyAs[B any](m rafttest.Message) (body B, ok bool) {
	if body, ok = bodyOf(m).(B); ok || typeOf(m) != reflect.TypeFor[B]().Name() {
		return body, ok
	}
	data, _ := json.Marshal(bodyOf(m)) // numbers and bytes
	err := json.Unmarshal(data, &body)
	return body, err == nil
}

func typeOf(m rafttest.Message) string { return reflect.TypeOf(bodyOf(m)).Name() }

func termOf(m rafttest.Message) int {
	return int(reflect.ValueOf(bodyOf(m)).FieldByName("Term").Uint())
}

// tells reports whether the server has sent a message of this term to another one.
func (d did) tells(to, term int) bool {
	return slices.ContainsFunc(d.SendAfter, func(m rafttest.Message) bool {
		return m.To == to && termOf(m) == term
	})
}

// vote asks for the server's vote, for a candidate with an empty log. want says whether the
// server must give its vote.
func (s *server) vote(candidate, term int, want bool) did {
	return s.voteFor(candidate, term, 0, 0, want)
}

// voteFor is vote for a candidate whose log ends with this entry.
func (s *server) voteFor(candidate, term, lastIndex, lastTerm int, want bool) did {
	s.contactTimeout() // from lab 7 on, a server that has just heard a leader gives no vote
	before, cast := s.currentState(), s.cast
	d := s.receive(candidate, raft.RequestVoteArgs{
		Term: raft.Term(term), CandidateID: raft.ServerID(candidate), LastLogIndex: raft.Index(lastIndex), LastLogTerm: raft.Term(lastTerm),
	})
	granted := slices.ContainsFunc(d.SendAfter, func(m rafttest.Message) bool {
		reply, ok := bodyOf(m).(raft.RequestVoteReply)
		return ok && m.To == candidate && reply.VoteGranted
	})
	property := "Votes: grant one vote per term, to the first candidate whose log is up to date (RV-1, RV-2)"
	if s.t.logless {
		property = "Votes: grant one vote per term, to the first candidate that asks (RV-1, RV-2)"
	}
	cause := ""
	if cast.differsSince != "" {
		cause = fmt.Sprintf("The mistake is in an earlier step, in which %s. Afterwards, votedFor was %v instead of %v", cast.differsSince, who(before.VotedFor), who(cast.in(before.Term)))
	}
	if term < before.Term {
		cause = "A request from an earlier term must always be refused (RV-1)"
	}
	before.VotedFor = cast.in(before.Term)
	s.t.wantBoth(want || !granted, granted || !want, property,
		given("%v", situation{before, s.t.logless}).
			when("%v", s.lastStep.event).
			compare(sends[raft.RequestVoteReply](d, candidate), replyField("VoteGranted", granted, want)).
			tip(cause))
	return d
}

// keepsVote reports whether a server that was in a term with this vote cannot vote twice in that term.
func keepsVote(now rafttest.Status, term, votedFor int) bool {
	return now.Term > term || now.Term == term && (votedFor == 0 || now.VotedFor == votedFor)
}

// granted gives the server the vote of another one for an election in term.
func (s *server) granted(from, term int) did {
	return s.receive(from, raft.RequestVoteReply{Term: raft.Term(term), VoteGranted: true, AskedTerm: raft.Term(term)})
}

// elect makes the server a leader, with the votes of as many others as it needs.
func (s *server) elect(others int) {
	s.electionTimeout()
	for from := range others {
		s.granted(from+2, s.term())
	}
	s.is("leader", given("server 1 has started an election").when("%d of the %d servers, including itself, have voted for it", others+1, s.size))
}

func (s *server) term() int   { return s.node.Status().Term }
func (s *server) commit() int { return s.node.Status().CommitIndex }
func (s *server) last() int   { return s.covered() + len(s.node.Log()) }

// covered returns the last index in the snapshot.
func (s *server) covered() int {
	index, _ := s.node.Snapshot()
	return index
}

// holds reports whether the server has this entry. An entry inside its snapshot is committed, so it is the same everywhere.
func (s *server) holds(index, term int) bool {
	covered, lastTerm := s.node.Snapshot()
	return index < covered || index <= s.last() && append([]int{lastTerm}, s.log()...)[index-covered] == term
}

// log returns the terms in the log, after the snapshot.
func (s *server) log() []int {
	return rafttest.Map(s.node.Log(), func(e rafttest.Entry) int { return e.Term })
}

// roleRules has the rule that leads to each role.
var roleRules = map[string]string{
	"leader":    "Roles: a candidate with a majority of the votes must become the leader (CAN-2)",
	"candidate": "Roles: a server must start an election once it is allowed to (CAN-1)",
	"follower":  "Roles: a server must yield to its term's leader and to a newer term (CAN-3, ALL-2)",
}

func (s *server) is(state string, why occasion) {
	now := s.node.Status().State
	cause := ""
	if now == "candidate" && state == "leader" && s.t.part == "part3" {
		cause = "In this lab, a candidate counts its own vote only once it is saved. Is the vote saved, and then counted?"
	}
	s.t.Want(now == state, roleRules[state], why.compare(s.roleIs(state)).tip(cause))
}

func (s *server) isNotLeader(why occasion) {
	s.t.wantSafe(s.node.Status().State != "leader", "Election safety: only the votes of a majority make a leader (CAN-2)",
		why.got("server 1 becomes the leader").want("it remains a candidate"))
}

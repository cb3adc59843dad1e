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

	cast castVote

	sent            []rafttest.Message // everything that it has sent
	sentBeforeReply map[int]int        // by server: how long sent was when that server's latest message arrived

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
	s.size, s.script, s.t.refused = n, s.t.newScript(n, s.state), false
	s.t.firstMistake, s.sentBeforeReply = nil, map[int]int{}
	s.boot()
}

// boot starts a process with the server's disk.
func (s *server) boot() {
	var peers []uint64
	for peer := 2; peer <= s.size; peer++ {
		peers = append(peers, uint64(peer))
	}
	s.do(fmt.Sprintf("it starts, one of %d", s.size), func() (e rafttest.Effects) {
		s.node, e = s.t.program.Start(1, peers, &s.disk)
		return e
	})
	s.cast = castVote{term: s.term(), candidate: s.node.Status().VotedFor}
}

// do gives the server an event and carries out the effects.
func (s *server) do(what string, event func() rafttest.Effects) (all did) {
	s.t.step = "server 1: " + what
	s.t.Logf("%s", s.t.step)
	all = s.carryOut(what, event)
	s.t.showPrints()
	s.latest, s.sent = all, append(s.sent, all.SendAfter...)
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
		s.t.noteMistake(campaigns.property, "it was in term %d, and now it is a %s in term %d", before, now.State, now.Term)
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
	return s.do(fmt.Sprintf("it receives from server %d %s", from, rafttest.Describe(body)), func() rafttest.Effects {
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
		s.t.noteMistake(newerTerms.property, "it stays in term %d", s.term())
	}
	// If a server accepts entries for a log that has some already, the scripts have better words for a wrong result.
	if n := len(terms); fits && n > 0 && (s.t.refused || len(had) == 0) && !s.holds(prev+n, int(terms[n-1])) {
		s.t.noteMistake(appendsEntries, "its log had the terms %v and matches at PrevLogIndex %d, so it must store the entries of terms %v; it replies %s, and has %v",
			had, prev, terms, lastTo[raft.AppendEntriesReply](d, from), s.log())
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
	s.t.Want(false, "Every AppendEntries is answered", "%s; it sends no reply", s.t.step)
	return raft.AppendEntriesReply{}
}

func bodyOf(m rafttest.Message) any { return m.Body.(program.Packet).Body }

// bodyAs returns the body of a message as a B, if its type has the same name. B can be the type of another part.
func bodyAs[B any](m rafttest.Message) (body B, ok bool) {
	if body, ok = bodyOf(m).(B); ok || reflect.TypeOf(bodyOf(m)).Name() != reflect.TypeFor[B]().Name() {
		return body, ok
	}
	data, _ := json.Marshal(bodyOf(m)) // numbers and bytes
	err := json.Unmarshal(data, &body)
	return body, err == nil
}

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
	before, cast := s.node.Status(), s.cast
	d := s.receive(candidate, raft.RequestVoteArgs{
		Term: raft.Term(term), CandidateID: raft.ServerID(candidate), LastLogIndex: raft.Index(lastIndex), LastLogTerm: raft.Term(lastTerm),
	})
	granted := slices.ContainsFunc(d.SendAfter, func(m rafttest.Message) bool {
		reply, ok := bodyOf(m).(raft.RequestVoteReply)
		return ok && m.To == candidate && reply.VoteGranted
	})
	has := ""
	if len(s.log()) > 0 {
		has = fmt.Sprintf(" and has entries of terms %v", s.log())
	}
	its := ""
	if !s.t.logless {
		its = fmt.Sprintf(", whose log ends with entry %d of term %d,", lastIndex, lastTerm)
	}
	did := map[bool]string{true: "votes for it", false: "does not"}
	property := "Votes: one in a term, for the first candidate whose log is up to date (RV-1, RV-2)"
	if s.t.logless {
		property = "Votes: one in a term, for the first candidate that asks (RV-1, RV-2)"
	}
	because := ""
	if cast.differsSince != "" {
		because = fmt.Sprintf("; its votedFor has wrongly named %s since the step in which %s", who(before.VotedFor), cast.differsSince)
	}
	s.t.wantBoth(want || !granted, granted || !want, property,
		"server 1, a %s in term %d that has voted for %s%s, is asked by server %d%s for its vote in term %d, and %s%s",
		before.State, before.Term, who(cast.in(before.Term)), has, candidate, its, term, did[granted], because)
	return d
}

// keepsVote reports whether a server that was in a term with this vote cannot vote twice in that term.
func keepsVote(now rafttest.Status, term, votedFor int) bool {
	return now.Term > term || now.Term == term && (votedFor == 0 || now.VotedFor == votedFor)
}

func who(id int) string {
	if id == 0 {
		return "no server"
	}
	return fmt.Sprint("server ", id)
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
	s.is("leader", fmt.Sprintf("%d others have voted for it", others))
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

func (s *server) is(state, why string) {
	now := s.node.Status().State
	s.t.Want(now == state, fmt.Sprintf("Roles: server 1 must be the %s now", state), "it is a %s, but %s", now, why)
}

func (s *server) isNotLeader(why string) {
	s.t.wantSafe(s.node.Status().State != "leader", "Election safety: only the votes of a majority make a leader (CAN-2)", "server 1 leads, but %s", why)
}

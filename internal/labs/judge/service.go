package judge

import (
	"encoding/json"
	"fmt"
	"slices"

	"raftkv/internal/labs/kvwire"
	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/api"
	"raftkv/part5-dedup/kvservice"
	"raftkv/rafttest"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/program"
)

// remote is a student's key/value service. It is a process without a log: the judge has the
// log, and says where it puts a command.
type remote struct {
	id       raft.ServerID
	process  *program.Process
	calls    int
	answers  map[int]answer
	data     map[string]string
	requests map[int64]int64 // the latest request of each client

	subscriptions int              // the size of commitSubs
	snapshot      raft.CommitEntry // the latest that the service has taken; its Term is 0
	readIndex     raft.Index       // for the next get

	// If unheard is true, clients do not ask for their answers. Then a check can pass before
	// the function that answers is written.
	unheard bool

	fields json.RawMessage // nil unless the run is recorded
	script *serviceScript  // nil in a cluster, and unless the run is recorded
}

type answer struct {
	status rafttest.Result
	result kvservice.Result
}

func (t *T) remote(id raft.ServerID) *remote {
	return &remote{id: id, process: t.program.Run(), answers: map[int]answer{}}
}

func (r *remote) do(q kvwire.Request) kvwire.Response {
	var w kvwire.Response
	q.Server = r.id
	defer r.script.exchange(q, &w)
	r.process.Ask(q, &w)
	r.data, r.requests, r.fields, r.subscriptions = w.Data, w.Requests, w.Fields, w.Subscriptions
	if w.Snapshot != nil {
		r.snapshot = *w.Snapshot
	}
	for _, a := range w.Answers {
		done := answer{status: rafttest.Result(a.Status)}
		if err := json.Unmarshal(a.Result, &done.result); err != nil {
			panic(rafttest.Failure(fmt.Sprintf("gives a result that cannot be read: %v", err)))
		}
		done.result.IsDuplicate = false // a client sees only the status and the value
		r.answers[a.Call] = done
	}
	return w
}

// call gives the service a command of a client, and says where Submit will put it. It returns
// the number of the call, and the command for the log; nil if there is none.
func (r *remote) call(cmd kvservice.Command, place raft.CommitEntry, early bool) (int, []byte) {
	r.calls++
	data, _ := json.Marshal(cmd) // texts and numbers
	return r.calls, r.do(kvwire.Request{Call: r.calls, Command: data, Place: place, Early: early, Unheard: r.unheard, ReadIndex: r.readIndex}).Submitted
}

// kvServer is a server of a cluster: part 3 as it is published, and the student's service.
type kvServer struct {
	part3.Node
	*remote
}

type kvDisk struct {
	raft.MapStorage
	process *program.Process
}

// kv starts three servers with the student's service.
func (t *T) kv() *rafttest.KV {
	return rafttest.NewKVSeed(t, t.seed, 3, func(id raft.ServerID, peers []raft.ServerID, disk *kvDisk) (kvServer, rafttest.Effects) {
		if disk.process != nil {
			disk.process.Stop() // the server has crashed
		}
		node, effects := part3.NewNode(id, peers, &disk.MapStorage)
		s := kvServer{node, t.remote(id)}
		disk.process = s.process
		return s, effects
	})
}

func (s kvServer) Call(r rafttest.Request) (func() (rafttest.Answer, bool), rafttest.Effects) {
	var place raft.CommitEntry
	if now := s.Status(); now.State == "leader" {
		place.Index, place.Term = raft.Index(len(s.Log())+1), raft.Term(now.Term)
	}
	call, submitted := s.call(commandOf(r), place, false)
	var effects rafttest.Effects
	if submitted != nil {
		effects = s.Submit(submitted)
	}
	return func() (rafttest.Answer, bool) {
		a, ok := s.answers[call]
		return rafttest.Answer{Result: a.status, Value: a.result.ResultValue, Found: a.result.ResultFound}, ok
	}, effects
}

func (s kvServer) Apply(e rafttest.Entry) {
	entry := part3.CommitEntry(e)
	s.do(kvwire.Request{Commit: &entry})
}

func (s kvServer) Data() map[string]string { return s.data }

// service is a single service without a cluster. The check decides what is committed.
type service struct {
	*remote
	t       *T
	term    raft.Term
	last    raft.Index
	refuse  bool
	entries []raft.CommitEntry // of all commands so far

	highest map[int64]int64 // by client: the highest RequestID that the check has committed
}

func (t *T) service() *service {
	s := &service{t: t, term: 1, highest: map[int64]int64{}}
	t.withArgument(kvwire.Alone, func() { s.remote = t.remote(1) })
	s.script = t.newServiceScript()
	return s
}

// ask sends a command. It returns a function that returns the answer.
func (s *service) ask(cmd kvservice.Command) (answer func() (rafttest.Result, kvservice.Result, bool)) {
	return s.askWith(cmd, false)
}

func (s *service) askWith(cmd kvservice.Command, early bool) (answer func() (rafttest.Result, kvservice.Result, bool)) {
	cmd = s.t.identify(cmd)
	s.doing(fmt.Sprint("a client sends ", words(cmd)))
	var place raft.CommitEntry
	if !s.refuse {
		place = s.next(s.term, raft.EntryCommand)
	}
	call, submitted := s.call(cmd, place, early)
	if !s.refuse {
		s.t.Want(submitted != nil || s.needsNoEntry(cmd), "Commands: every command must go through the log",
			s.t.lastStep.got("the service does not call Submit").want("it submits the command"))
		switch place.Command = submitted; {
		case submitted != nil:
		case cmd.Kind == kvservice.CommandGet:
			place.Kind = raft.EntryEmpty
		default: // a leader that is behind would have submitted this copy, so the service must also skip it in the log
			place.Command, _ = json.Marshal(cmd) // texts and numbers
		}
		s.entries = append(s.entries, place)
	}
	return s.answerTo(call)
}

func (s *service) answerTo(call int) func() (rafttest.Result, kvservice.Result, bool) {
	return func() (rafttest.Result, kvservice.Result, bool) {
		a, ok := s.answers[call]
		return a.status, a.result, ok
	}
}

// needsNoEntry reports whether a service can answer a command without Submit: a get from lab 7 on, and
// from lab 5 on a write that it knows to be a duplicate (§8).
func (s *service) needsNoEntry(cmd kvservice.Command) bool {
	if cmd.Kind == kvservice.CommandGet {
		return s.t.since("part7")
	}
	return s.t.since("part5") && cmd.RequestID <= s.highest[cmd.ClientID]
}

// identify gives a command of lab 4 a client of its own, if a later lab repeats the check.
func (t *T) identify(cmd kvservice.Command) kvservice.Command {
	if cmd.ClientID == 0 && t.since("part5") {
		t.clients++
		cmd.ClientID, cmd.RequestID = t.clients, 1
	}
	return cmd
}

func (s *service) doing(what string) {
	s.t.showPrints() // they belong to the previous step
	s.t.step, s.t.lastStep = "server 1: "+what, when("%s", what)
	if s.refuse {
		s.t.lastStep.situation = phrasef("the server is not the leader, so Submit returns an error, and the client must get NotLeader")
	}
	s.t.Logf("%s", s.t.step)
}

// next returns the place of the next entry.
func (s *service) next(term raft.Term, kind raft.EntryKind) raft.CommitEntry {
	s.last++
	return raft.CommitEntry{Index: s.last, Term: term, Kind: kind}
}

// commit commits an entry.
func (s *service) commit(e raft.CommitEntry) {
	var cmd kvservice.Command
	decoded := json.Unmarshal(e.Command, &cmd) == nil
	content := "no command"
	if decoded {
		content = words(cmd).String()
	} else if len(e.Command) > 0 {
		content = quoted(string(e.Command))
	}
	s.doing(fmt.Sprintf("entry %d of term %d is committed, with %s", e.Index, e.Term, content))
	s.do(kvwire.Request{Commit: &e})
	if decoded {
		s.highest[cmd.ClientID] = max(s.highest[cmd.ClientID], cmd.RequestID)
	}
}

// newest returns the entry of the latest command.
func (s *service) newest() raft.CommitEntry { return s.entries[len(s.entries)-1] }

// carryOut asks for a command and commits it. The answer must have one of the statuses.
func (s *service) carryOut(cmd kvservice.Command, statuses ...rafttest.Result) kvservice.Result {
	cmd = s.t.identify(cmd)
	newWrite := cmd.Kind != kvservice.CommandGet && cmd.RequestID > s.highest[cmd.ClientID]
	sent := "a client has sent"
	if cmd.ClientID != 0 && cmd.RequestID <= s.highest[cmd.ClientID] {
		sent = "after an earlier attempt was committed, a client has retried"
	}
	answer := s.ask(cmd)
	s.commit(s.newest())
	status, result, ok := answer()
	committed := given("%s %v and is waiting", sent, words(cmd)).when("its entry is committed")
	s.t.wantSafe(!newWrite || status != rafttest.Duplicate, "Exactly once: a new request must not be treated as a duplicate",
		committed.
			got("%v", statusOf(status)).
			want("the response OK, because this RequestID is the client's highest so far"))
	wanted := statusOf(statuses[0])
	if cmd.Kind == kvservice.CommandGet && status == rafttest.Duplicate {
		wanted += ", with the value: a get changes nothing, so it is safe to repeat"
	}
	s.t.Want(ok && slices.Contains(statuses, status), "Responses: a client must get its result once its command is committed",
		committed.got("%v", statusOf(status)).want("%s", wanted))
	return result
}

// confirms reports whether a status tells a client that its request was executed.
func confirms(status rafttest.Result) bool {
	return status == rafttest.OK || status == rafttest.Duplicate
}

func command(kind kvservice.CommandKind, client, request int64, key, value string) kvservice.Command {
	return kvservice.Command{Identity: api.Identity{ClientID: client, RequestID: request}, Kind: kind, Key: key, Value: value}
}

func commandOf(r rafttest.Request) kvservice.Command {
	cmd := command(kvservice.CommandKind(r.Op), int64(r.ClientID), int64(r.RequestID), r.Key, r.Value)
	cmd.CompareValue = r.Compare
	return cmd
}

func put(client, request int64, key, value string) kvservice.Command {
	return command(kvservice.CommandPut, client, request, key, value)
}

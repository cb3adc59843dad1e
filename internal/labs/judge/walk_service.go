package judge

import (
	"maps"
	"math/rand/v2"
	"slices"

	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/kvservice"
	"raftkv/rafttest"
)

// serviceWalk is a walk (see walk.go) for a service: random requests, retries, commits and changes of the
// leader. It compares the service with a map after every event.
type serviceWalk struct {
	*service
	random *rand.Rand

	model    map[string]string
	results  map[kvservice.Command]kvservice.Result // of the first execution of each command
	executed []kvservice.Command
	latest   map[int64]kvservice.Command // by client
	log      []*submitted                // not committed yet
	lost     []*submitted                // replaced in the log, which the service cannot know yet
	history  []raft.CommitEntry          // all that is committed
	gets     []waitingGet

	foreignTerm raft.Term // the latest term that another server leads

	clients      []int64
	keys, values []string
	stride       int64 // a RequestID grows by 1 to this much
}

func (t *T) newServiceWalk(i uint64) *serviceWalk {
	return &serviceWalk{
		service: t.service(), random: rand.New(rand.NewPCG(t.seed, i)),
		model: map[string]string{}, results: map[kvservice.Command]kvservice.Result{}, latest: map[int64]kvservice.Command{},
		clients: []int64{1, 2, 3}, keys: []string{"x", "y", "z"}, values: []string{"", "a", "b"}, stride: 2,
	}
}

// waitersLab returns the latest lab so far whose hints say how a request waits for its result.
func (w *serviceWalk) waitersLab() string { return min(w.t.part, "part5") }

// announce gives T.watchService the next event: a client's command, the *submitted that is committed, or a snapshot.
func (w *serviceWalk) announce(event any) {
	if w.t.watchService != nil {
		w.t.watchService(w, event)
	}
}

// submitted is a request and its entry.
type submitted struct {
	cmd      kvservice.Command
	entry    raft.CommitEntry
	answer   func() (rafttest.Result, kvservice.Result, bool)
	answered bool // the check has seen the answer
}

func randomRequests(t *T) {
	for i := range uint64(walks / 2) {
		t.aside(func() {
			w := t.newServiceWalk(i)
			for range walkSteps {
				switch n := w.random.IntN(16); {
				case n < 7 || len(w.log) == 0:
					w.request(w.choose())
				case n < 14:
					w.commitNext()
				default:
					w.changeLeader()
				}
				w.check()
			}
		})
	}
}

// choose returns a new command, or from lab 5 on also a retry or a late copy.
func (w *serviceWalk) choose() kvservice.Command {
	client := w.clients[w.random.Int64N(int64(len(w.clients)))]
	before, known := w.latest[client]
	switch n := w.random.IntN(4); {
	case w.t.since("part5") && n == 0 && known:
		return before
	case w.t.since("part5") && n == 1 && len(w.executed) > 0:
		return w.executed[w.random.IntN(len(w.executed))]
	}
	oneOf := func(texts ...string) string { return texts[w.random.IntN(len(texts))] }
	cmd := command(kvservice.CommandKind(oneOf("get", "put", "append", "cas")), client, before.RequestID+1+w.random.Int64N(w.stride), oneOf(w.keys...), "")
	if cmd.Kind != kvservice.CommandGet {
		cmd.Value = oneOf(w.values...)
	}
	if cmd.Kind == kvservice.CommandCAS {
		cmd.CompareValue = oneOf("", "a", w.model[cmd.Key])
	}
	w.latest[client] = cmd
	return cmd
}

func (w *serviceWalk) request(cmd kvservice.Command) {
	if w.foreignTerm == w.term {
		w.beginTerm(len(w.log))
	}
	w.announce(cmd)
	s := &submitted{cmd: cmd, answer: w.ask(cmd)}
	s.entry, w.log = w.newest(), append(w.log, s)
	if !w.needsNoEntry(cmd) {
		return
	}
	_, _, ok := s.answer()
	w.t.Want(ok || cmd.Kind != kvservice.CommandGet, getIsOnTime,
		w.t.lastStep.
			got("no response").
			want("an immediate response, because the store has already applied the read index").
			explainedIn("part7", "service/1"))
	if ok {
		w.wantAnswer(s)
	}
}

func (w *serviceWalk) commitNext() {
	cmd, entry := w.log[0].cmd, w.log[0].entry
	w.announce(w.log[0])
	w.commit(entry)
	for _, s := range w.waiting() {
		status, _, ok := s.answer()
		switch {
		case s.entry.Term < entry.Term:
			w.t.wantBoth(!w.confirmsFalsely(s, status) || s.cmd == cmd, ok && status == rafttest.FailedCommit, newerTermEndsWait,
				w.whileWaiting(s).got("%v", statusOf(status)).want("%v", statusOf(rafttest.FailedCommit)).
					explainedIn(w.waitersLab(), "waiters/2"))
			s.answered = true
		case s.cmd == cmd && !w.givenUp(s):
			w.wantAnswer(s)
		}
	}
	w.log = w.log[1:]
	w.execute(cmd, entry)
}

// whileWaiting begins an account of the latest event with a request that waits.
func (w *serviceWalk) whileWaiting(s *submitted) occasion {
	return given("%v is waiting for entry %d of term %d", words(s.cmd), s.entry.Index, s.entry.Term).when("%v", w.t.lastStep.event)
}

// waiting returns the requests that have no answer.
func (w *serviceWalk) waiting() []*submitted {
	return slices.DeleteFunc(slices.Concat(w.lost, w.log), func(s *submitted) bool { return s.answered })
}

// confirmsFalsely reports whether a status tells a client that its request was executed, although it was not.
// DuplicateRequest is also true if a later request of the same client was executed.
func (w *serviceWalk) confirmsFalsely(s *submitted, status rafttest.Result) bool {
	_, executed := w.results[s.cmd]
	superseded := status == rafttest.Duplicate && s.cmd.RequestID < w.highest[s.cmd.ClientID]
	return confirms(status) && !executed && !superseded
}

// answersFalsely reports whether a request whose entry is not committed has a false answer. The answer
// can be true if an earlier copy of the request was executed.
func (w *serviceWalk) answersFalsely(s *submitted) bool {
	status, got, _ := s.answer()
	return w.confirmsFalsely(s, status) || status == rafttest.OK && got != w.rightResult(s.cmd, got)
}

// rightResult returns the result that a command must get. A repeated get can have its first result or
// the present value, so the choice depends on got, the result that the service has given.
func (w *serviceWalk) rightResult(cmd kvservice.Command, got kvservice.Result) kvservice.Result {
	if first, repeated := w.results[cmd]; repeated && (cmd.Kind != kvservice.CommandGet || got == first) {
		return first
	}
	return w.result(cmd.Key)
}

// givenUp reports whether the service has ended a wait of an earlier term. It can do so at any time.
func (w *serviceWalk) givenUp(s *submitted) bool {
	status, _, _ := s.answer()
	s.answered = s.answered || status == rafttest.FailedCommit && s.entry.Term < w.term
	return s.answered
}

// execute applies a committed entry to the model. cmd is zero for the first entry of a term.
func (w *serviceWalk) execute(cmd kvservice.Command, entry raft.CommitEntry) {
	w.history = append(w.history, entry)
	if _, repeated := w.results[cmd]; repeated || cmd.Kind == "" {
		return
	}
	before := w.result(cmd.Key)
	w.results[cmd], w.executed = before, append(w.executed, cmd)
	switch {
	case cmd.Kind == kvservice.CommandAppend:
		w.model[cmd.Key] += cmd.Value
	case cmd.Kind == kvservice.CommandPut, cmd.Kind == kvservice.CommandCAS && before.ResultFound && before.ResultValue == cmd.CompareValue:
		w.model[cmd.Key] = cmd.Value
	}
}

func (w *serviceWalk) result(key string) (r kvservice.Result) {
	r.ResultValue, r.ResultFound = w.model[key]
	return r
}

// wantAnswer checks the answer to a request whose command the model is about to execute, or to skip.
func (w *serviceWalk) wantAnswer(s *submitted) {
	status, got, ok := s.answer()
	s.answered = true
	_, repeated := w.results[s.cmd]
	isGet, want := s.cmd.Kind == kvservice.CommandGet, w.rightResult(s.cmd, got)
	needsResult := !repeated || isGet && w.latest[s.cmd.ClientID] == s.cmd
	dropped := status == rafttest.Duplicate && !repeated && !isGet
	actual := responseOf(s.answer)
	expected := success(want).beside(actual)
	property, situation, wanted := returnsPrevious, given("%v", stored(w.model, s.cmd.Key)), phrasef("%v", expected)
	if repeated && !isGet {
		property, situation = duplicateOrOriginal, given("this request has already been carried out once")
		wanted = phrasef("DuplicateRequest, or the same as the first time: %v", expected)
	}
	cause := ""
	if repeated && w.snapshot.Index > 0 {
		cause = "This request is a retry. Does a snapshot keep every ClientID and RequestID, with all their digits?"
	} else if repeated && isGet {
		cause = "This get is a retry, but its client still needs the value"
	}
	w.t.wantBoth(!dropped && (status != rafttest.OK || got == want), ok && (status == rafttest.OK || status == rafttest.Duplicate && !needsResult), property,
		situation.when("the service must respond to %v", words(s.cmd)).got("%v", actual.beside(success(want))).want("%v", wanted).tip(cause).
			explainedIn(w.hintsOnResponse(s.cmd, status)))
}

// hintsOnResponse returns the check whose hints explain a wrong or missing response to a committed command.
func (w *serviceWalk) hintsOnResponse(cmd kvservice.Command, status rafttest.Result) (part, id string) {
	_, repeated := w.results[cmd]
	switch {
	case status == "":
		return w.waitersLab(), "waiters/1"
	case status == rafttest.FailedCommit:
		return w.waitersLab(), "waiters/2"
	case repeated && w.snapshot.Index > 0:
		return "part6", "service/2"
	case repeated && cmd.Kind == kvservice.CommandGet:
		return "part5", "dedup/5"
	case repeated:
		return "part5", "dedup/1"
	case status == rafttest.Duplicate:
		return "part5", "store/1"
	}
	return "part4", "store/1"
}

// changeLeader lets the first entry of a new term replace the entries that are not committed.
func (w *serviceWalk) changeLeader() {
	w.beginTerm(0)
	w.commitNext()
}

// beginTerm appends the first entry of a new term. Of the entries that are not committed, only so many stay.
func (w *serviceWalk) beginTerm(kept int) {
	w.term += 1 + raft.Term(w.random.IntN(2))
	w.last = raft.Index(len(w.history) + kept)
	w.lost = append(w.lost, w.log[kept:]...)
	w.log = append(w.log[:kept:kept], &submitted{entry: w.next(w.term, raft.EntryEmpty), answered: true})
}

func (w *serviceWalk) check() {
	w.t.wantSafe(maps.Equal(w.data, w.model), "State machine safety: each committed request must change the store exactly once",
		w.t.lastStep.compare(sameData(w.data, w.model)))
	w.gets = slices.DeleteFunc(w.gets, w.checkGet)
	waiting := slices.DeleteFunc(w.waiting(), w.givenUp)
	for _, s := range waiting {
		status, _, ok := s.answer()
		hints := "waiters/1"
		if status == rafttest.FailedCommit {
			hints = "waiters/2"
		}
		w.t.wantBoth(!w.answersFalsely(s), !ok, ownResponse,
			w.whileWaiting(s).
				got("the waiting request gets %v", statusOf(status)).
				want("it keeps waiting, because its own entry is not committed").
				explainedIn(w.waitersLab(), hints))
	}
	w.t.Want(w.subscriptions <= len(waiting), "Waiting: a subscription must be deleted once it has its result",
		w.t.lastStep.
			got("the size of commitSubs is %v", w.subscriptions).
			want("at most %v, the number of requests that are still waiting", len(waiting)).
			explainedIn(w.waitersLab(), "waiters/1"))
}

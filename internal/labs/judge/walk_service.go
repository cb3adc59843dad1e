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
			w := serviceWalk{
				service: t.service(), random: rand.New(rand.NewPCG(t.seed, i)),
				model: map[string]string{}, results: map[kvservice.Command]kvservice.Result{}, latest: map[int64]kvservice.Command{},
			}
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
	client := 1 + w.random.Int64N(3)
	before, known := w.latest[client]
	switch n := w.random.IntN(4); {
	case w.t.since("part5") && n == 0 && known:
		return before
	case w.t.since("part5") && n == 1 && len(w.executed) > 0:
		return w.executed[w.random.IntN(len(w.executed))]
	}
	oneOf := func(texts ...string) string { return texts[w.random.IntN(len(texts))] }
	cmd := command(kvservice.CommandKind(oneOf("get", "put", "append", "cas")), client, before.RequestID+1+w.random.Int64N(2), oneOf("x", "y", "z"), "")
	if cmd.Kind != kvservice.CommandGet {
		cmd.Value = oneOf("", "a", "b")
	}
	if cmd.Kind == kvservice.CommandCAS {
		cmd.CompareValue = oneOf("", "a", w.model[cmd.Key])
	}
	w.latest[client] = cmd
	return cmd
}

func (w *serviceWalk) request(cmd kvservice.Command) {
	s := &submitted{cmd: cmd, answer: w.ask(cmd)}
	s.entry, w.log = w.newest(), append(w.log, s)
	if _, _, ok := s.answer(); ok && w.needsNoEntry(cmd) {
		w.wantAnswer(s)
	}
}

func (w *serviceWalk) commitNext() {
	cmd := w.log[0].cmd
	w.commit(w.log[0].entry)
	for _, s := range w.log {
		if s.cmd == cmd && !s.answered {
			w.wantAnswer(s)
		}
	}
	w.log = w.log[1:]
	if _, repeated := w.results[cmd]; repeated {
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
	s.answered, got.IsDuplicate = true, false
	first, repeated := w.results[s.cmd]
	isGet, want := s.cmd.Kind == kvservice.CommandGet, w.result(s.cmd.Key)
	if repeated && (!isGet || got == first) {
		want = first
	}
	needsResult := !repeated || isGet && w.latest[s.cmd.ClientID] == s.cmd
	w.t.wantBoth(status != rafttest.OK || got == want, ok && (status == rafttest.OK || status == rafttest.Duplicate && !needsResult), "Results: a committed request gets the value before its command",
		"%s; answered: %t, %s with %q, found %t (wanted: %q, found %t)", words(s.cmd), ok, status, got.ResultValue, got.ResultFound, want.ResultValue, want.ResultFound)
}

// changeLeader lets the first entry of a new term replace the entries that are not committed.
func (w *serviceWalk) changeLeader() {
	w.term += 1 + raft.Term(w.random.IntN(2))
	w.last = w.log[0].entry.Index - 1
	w.commit(w.next(w.term, raft.EntryEmpty))
	for _, s := range w.log {
		status, _, ok := s.answer()
		w.t.Want(s.answered || ok && status == rafttest.FailedCommit, "Waiting: an entry of a newer term ends the wait of all older requests",
			"%s; %s has waited for entry %d of term %d; answered: %t, %s", w.t.step, words(s.cmd), s.entry.Index, s.entry.Term, ok, status)
	}
	w.log = nil
}

func (w *serviceWalk) check() {
	w.t.Want(maps.Equal(w.data, w.model), "State machine safety: each committed request changes the store, and only once",
		"%s; the store holds %q, and not %q", w.t.step, w.data, w.model)
	waiting := slices.DeleteFunc(slices.Clone(w.log), func(s *submitted) bool { return s.answered })
	for _, s := range waiting {
		status, _, ok := s.answer()
		w.t.Want(!ok, "Answers: each request gets only its own answer", "%s; %s is not committed, and is answered %s", w.t.step, words(s.cmd), status)
	}
	w.t.Want(w.subscriptions <= len(waiting), "Waiting: a subscription that has its answer is deleted, or commitSubs grows with each request",
		"%s; %d requests wait, and commitSubs has %d", w.t.step, len(waiting), w.subscriptions)
}

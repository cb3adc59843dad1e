package judge

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"raftkv/internal/labs/kvwire"
	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/kvservice"
	"raftkv/rafttest"
)

// The walks of a service that draw their shape, like those in walk_swarm.go.

var serviceActions = []struct {
	since  string
	weight int
	do     func(*serviceWalk)
}{
	{"part4", 6, func(w *serviceWalk) { w.request(w.choose()) }},
	{"part4", 6, (*serviceWalk).commitAny},
	{"part4", 3, func(w *serviceWalk) { w.appendForeign(w.choose()) }},
	{"part4", 1, func(w *serviceWalk) { w.beginTerm(w.random.IntN(len(w.log) + 1)) }},
	{"part4", 1, (*serviceWalk).refuseRequest},
	{"part6", 1, (*serviceWalk).restart},
	{"part6", 1, (*serviceWalk).fallBehind},
	{"part6", 1, (*serviceWalk).idle},
	{"part7", 3, (*serviceWalk).getLater},
}

// swarmRequests runs walks of different shapes. The first walk has hundreds of clients, and the second
// has hundreds of requests that wait.
func swarmRequests(t *T) {
	for i := range uint64(walks / 2) {
		t.aside(func() {
			w := t.newServiceWalk(walks + i)
			w.drawShape()
			if i < 2 {
				oneByOne := i == 0
				w.crowd(oneByOne)
			}
			drawn := []func(*serviceWalk){serviceActions[0].do, serviceActions[1].do}
			for _, a := range serviceActions {
				if t.since(a.since) {
					drawn = append(drawn, slices.Repeat([]func(*serviceWalk){a.do}, a.weight*w.random.IntN(3))...)
				}
			}
			for range walkSteps / 2 {
				drawn[w.random.IntN(len(drawn))](w)
				w.check()
			}
			w.commitAll()
			if t.since("part6") {
				w.restart()
			}
			for _, cmd := range slices.Clone(w.executed) {
				if t.since("part5") && cmd.Kind == kvservice.CommandAppend {
					w.appendForeign(cmd)
				}
			}
			w.commitAll()
		})
	}
}

// freshKeys uses each key for only a few requests and often writes the empty value, so that each kind of
// request and of retry also meets a key that is missing or empty.
func freshKeys(t *T) {
	for i := range uint64(8) {
		t.aside(func() {
			w := t.newServiceWalk(3*walks + i)
			w.clients, w.values = w.clients[:2], []string{"", "", "a"}
			for n := range 30 {
				w.keys = []string{fmt.Sprint("k", n)}
				for range 6 {
					[]func(){func() { w.request(w.choose()) }, func() { w.appendForeign(w.choose()) }, w.refuseRequest}[w.random.IntN(3)]()
				}
				if t.since("part6") && n%15 == 14 {
					w.fallBehind()
				}
				w.commitAll()
			}
		})
	}
}

// repeatedValues writes two values to one key, so that many writes change nothing and many snapshots have the
// same data. Each client writes only once, so no later request hides a missing record. Then all writes come again.
func repeatedValues(t *T) {
	if !t.since("part5") {
		return
	}
	t.aside(func() {
		w := t.newServiceWalk(2 * walks)
		for client := range int64(50) {
			cmd, covered := put(1000+client, 1, "x", []string{"a", "a", "a", "b"}[w.random.IntN(4)]), w.snapshot.Index
			if w.random.IntN(4) == 0 {
				cmd.Kind, cmd.CompareValue = kvservice.CommandCAS, []string{"a", "b"}[w.random.IntN(2)]
			}
			w.request(cmd)
			w.commitAll()
			if w.snapshot.Index > covered && w.random.IntN(3) > 0 {
				w.restart()
			}
		}
		for i, value := range []string{"a", "b"} {
			for _, cmd := range append([]kvservice.Command{put(1, int64(i+1), "x", value)}, w.executed...) {
				w.appendForeign(cmd)
			}
			w.commitAll()
		}
	})
}

func (w *serviceWalk) drawShape() {
	large := func() int64 { return 1 << (w.random.IntN(3) * 27) } // also beyond 32 bits, and beyond the precision of a float64
	w.stride, w.clients = 1+large()>>10, nil
	for first, n := large(), 1+w.random.Int64N(8); n > 0; n-- {
		w.clients = append(w.clients, first+n)
	}
	for n := range w.random.IntN(8) {
		w.keys, w.values = append(w.keys, uniqueText(w.random, n)), append(w.values, uniqueText(w.random, n))
	}
	w.keys = w.keys[w.random.IntN(len(w.keys)):]
	if w.random.IntN(4) == 0 {
		w.keys, w.values = append(w.keys, "X", "x "), append(w.values, strings.Repeat("long", 300))
	}
}

// crowd lets hundreds of new clients append. If oneByOne is false, they all wait at the same time.
func (w *serviceWalk) crowd(oneByOne bool) {
	for n := range 130 + w.random.Int64N(170) {
		cmd := command(kvservice.CommandAppend, 1000+n, 1, fmt.Sprint("k", n%(1+n/4)), "c")
		w.request(cmd)
		if oneByOne {
			w.commitAll()
		}
	}
}

func (w *serviceWalk) commitAny() {
	if len(w.log) > 0 {
		w.commitNext()
	}
}

func (w *serviceWalk) commitAll() {
	for len(w.log) > 0 {
		w.commitNext()
		w.check()
	}
}

// appendForeign appends a command that a client has sent to another server, which leads a term of its own.
func (w *serviceWalk) appendForeign(cmd kvservice.Command) {
	if cmd.Kind == kvservice.CommandGet && w.t.since("part7") {
		return
	}
	if w.foreignTerm != w.term {
		w.beginTerm(len(w.log))
		w.foreignTerm = w.term
	}
	s := &submitted{cmd: cmd, entry: w.next(w.term, raft.EntryCommand), answered: true}
	s.entry.Command, _ = json.Marshal(cmd) // texts and numbers
	w.log = append(w.log, s)
}

// refuseRequest sends a command while the server does not lead. A service can answer a retry without the log.
func (w *serviceWalk) refuseRequest() {
	cmd := w.choose()
	if cmd.Kind == kvservice.CommandGet && w.t.since("part7") {
		return
	}
	w.refuse = true
	w.announce(cmd)
	s := &submitted{cmd: cmd, answer: w.ask(cmd)}
	w.refuse = false
	status, _, _ := s.answer()
	if confirms(status) && w.needsNoEntry(cmd) {
		w.wantAnswer(s)
		return
	}
	w.t.wantBoth(!w.answersFalsely(s), status == rafttest.NotLeader || slices.ContainsFunc(w.waiting(), func(s *submitted) bool { return s.cmd == cmd }) && status == "", refusesAtOnce,
		given("the server is not the leader, so Submit returns an error").
			when("a client sends %v", words(cmd)).
			got("%v", statusOf(status)).
			want("%v", statusOf(rafttest.NotLeader)).
			explainedIn(w.waitersLab(), "refuse/1"))
}

// load gives a service a snapshot, unless it is empty, and then the committed entries after the index from.
func (w *serviceWalk) load(s *service, snapshot raft.CommitEntry, from raft.Index) {
	if snapshot.Index > from {
		w.t.wantSafe(int(snapshot.Index) <= len(w.history), onlyApplied,
			given("the service has applied the entries up to %v", len(w.history)).
				when("it takes a snapshot").
				got("the snapshot's index is %v", snapshot.Index).
				want("at most %v", len(w.history)).
				explainedIn("part6", "service/1"))
		from, snapshot.Term, s.snapshot = snapshot.Index, w.history[snapshot.Index-1].Term, snapshot
		s.doing(fmt.Sprintf("the service receives a snapshot up to entry %d, with the data %s", from, quoted(string(snapshot.Command))))
		s.do(kvwire.Request{Commit: &snapshot})
	}
	for _, e := range w.history[from:] {
		s.commit(e)
	}
	w.t.wantSafe(maps.Equal(s.data, w.model),
		"State machine safety: a snapshot plus the later entries must give the same data as the whole log",
		when("a service restores a snapshot up to entry %v, then applies the entries up to %v", snapshot.Index, len(w.history)).
			compare(sameData(s.data, w.model)))
}

// replica starts another service from the latest snapshot, and gives it all that is committed.
func (w *serviceWalk) replica() *service {
	s := w.t.service()
	s.term, s.last, s.highest = w.term, w.last, w.highest
	s.doing("it restarts")
	w.load(s, w.snapshot, 0)
	return s
}

func (w *serviceWalk) restart() {
	w.changeLeader()
	w.process.Stop()
	w.service, w.gets = w.replica(), nil
}

// fallBehind commits entries without the service, which then gets the snapshot of another server.
func (w *serviceWalk) fallBehind() {
	applied := raft.Index(len(w.history))
	w.beginTerm(len(w.log) - w.random.IntN(2)*w.random.IntN(len(w.log)+1))
	for range w.random.IntN(2) * w.random.IntN(12) {
		w.appendForeign(w.choose())
	}
	waiting := w.waiting()
	for _, s := range w.log {
		w.execute(s.cmd, s.entry)
	}
	other := w.replica()
	other.process.Stop()
	if other.snapshot.Index > applied {
		w.announce(other.snapshot)
	}
	w.log, w.lost = nil, nil
	w.load(w.service, other.snapshot, applied)
	for _, s := range waiting {
		status, _, ok := s.answer()
		_, executed := w.results[s.cmd]
		w.t.wantBoth(!w.confirmsFalsely(s, status), ok && (executed || status == rafttest.FailedCommit || status == rafttest.Duplicate), snapshotEndsWait,
			given("%v is waiting for entry %v of term %v", words(s.cmd), s.entry.Index, s.entry.Term).
				when("the service catches up from another server's snapshot").
				got("%v", statusOf(status)).
				want("%v", statusOf(rafttest.FailedCommit)).
				explainedIn("part6", "service/3"))
	}
	for i, g := range w.gets {
		_, _, w.gets[i].skipped = g.answer()
	}
	if w.random.IntN(2) == 0 {
		w.check()
		w.idle()
	}
}

// idle commits entries without writes until the service has taken a snapshot, and checks that snapshot.
func (w *serviceWalk) idle() {
	for range 6 {
		w.changeLeader()
		w.check()
	}
	w.replica().process.Stop()
}

const getIsOnTime = "Reads: a get must wait until the store has applied its read index, and no longer (READ-3)"

// waitingGet is a get whose read index the service may not have applied.
type waitingGet struct {
	*submitted
	skipped bool // it was answered while the service applied several entries, so its value is not known
}

func (w *serviceWalk) getLater() {
	cmd := command(kvservice.CommandGet, 999, int64(len(w.history)+1), w.keys[w.random.IntN(len(w.keys))], "")
	w.readIndex = raft.Index(len(w.history) + w.random.IntN(len(w.log)+1))
	w.doing(fmt.Sprintf("a client sends %v, which gets the read index %d", words(cmd), w.readIndex))
	w.announce(cmd)
	call, _ := w.call(cmd, raft.CommitEntry{}, false)
	w.gets = append(w.gets, waitingGet{submitted: &submitted{cmd: cmd, entry: raft.CommitEntry{Index: w.readIndex, Term: w.term}, answer: w.answerTo(call)}})
	w.readIndex = 0
}

// checkGet reports whether a get has its answer, and checks that answer.
func (w *serviceWalk) checkGet(g waitingGet) bool {
	if w.givenUp(g.submitted) {
		return true
	}
	status, got, ok := g.answer()
	due, want := int(g.entry.Index) <= len(w.history), w.result(g.cmd.Key)
	var wanted response
	if due {
		wanted = success(want)
	}
	actual := responseOf(g.answer)
	w.t.wantBoth(status != rafttest.OK || due && (got == want || g.skipped), ok == due, getIsOnTime,
		given("%v has the read index %v", words(g.cmd), g.entry.Index).
			when("the store has applied the entries up to %v", len(w.history)).
			got("%v", actual.beside(wanted)).
			want("%v", wanted.beside(actual)).
			explainedIn("part7", "service/1"))
	return ok
}

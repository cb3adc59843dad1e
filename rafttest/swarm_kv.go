package rafttest

import (
	"fmt"
	"slices"
	"strings"
)

// SwarmOptions says what [KV.Swarm] can expect from a store.
type SwarmOptions struct {
	AtLeastOnce  bool // a retry can be executed again, as in part 4
	ChangeVoters bool // the servers are of type [MemberNode], and the cluster grows and shrinks
}

// Swarm is a whole random test of a store. The seed draws the shape of the run: which kinds of faults
// it has, the characters of its last values, and sizes from one to a few hundred for the clients, the
// backlog and the absence of a server. After the faults, every server must take part in an election and
// catch up, a change of the voters must end, no write may be lost or executed twice, and all answers
// must be [KV.Linearizable]. Use it with [EachSeed].
func (kv *KV) Swarm(o SwarmOptions) {
	kv.t.Helper()
	defer kv.guard.enter()()
	kv.atLeastOnce = o.AtLeastOnce
	w := &kvSwarm{swarm: newSwarm(kv.Cluster), kv: kv, options: o}
	for range w.size() {
		w.clients = append(w.clients, kv.Client())
	}
	w.backlog = max(w.backlog, len(w.clients)/2)
	letters := []string{"", "", `"\`, "é世🙂", "\x00\n\t", "<&>%+/=,;:|"}[w.rng.IntN(6)]
	w.ops = []string{"append", "append", "get"}
	if !o.AtLeastOnce && w.rng.IntN(2) == 0 {
		w.ops = append(w.ops, "put", "cas")
	}
	w.work, w.settle = w.call, w.waitForAnswers
	w.moves = append(w.moves, w.loseAnswers)
	if o.ChangeVoters {
		w.moves = append(w.moves, w.changeVoters, w.changeVoters)
	}
	w.run()
	if o.ChangeVoters {
		kv.ChangeConfiguration(w.someVoters()...) // without faults, a change must end
	}
	for i, a := range w.clients {
		if i%clientsOfAKey == 0 {
			a.StartGet(w.key(i))
		}
	}
	w.waitForAnswers()
	kv.checkPartLogsAreShort()
	last := w.callEachOp()
	calls := slices.Clone(kv.calls)
	if o.AtLeastOnce { // only the calls without faults have no retries
		calls = slices.DeleteFunc(calls, func(call *Call) bool { return call.client != last })
	}
	kv.checkLinearizable(calls)
	if letters != "" {
		w.writeLetters(letters)
	}
}

// writeLetters checks that values with unusual characters survive the log, a snapshot and a restart. It
// comes last, so a bug that has nothing to do with these characters is shown with readable values.
func (w *kvSwarm) writeLetters(letters string) {
	w.t.Helper()
	a, key, want := w.kv.Client(), "letters", ""
	a.AskFirst(w.WaitForLeader())
	for i := range longestLog {
		value := fmt.Sprintf("[%s%d]", letters, i)
		a.Append(key, value)
		want += value
	}
	if !w.forgets {
		w.RestartAll()
	}
	if got := a.Get(key); got != want {
		actual, expected := contrast(got, want)
		w.kv.failKey(key, broke("Results", "a value can have any characters, but %s is %s and not %s", key, actual, expected).
			want("the value comes back unchanged"))
	}
	w.kv.WaitDataEqual()
}

// callEachOp lets a new client try each kind of request on a new key, one call after the other. It returns the client.
func (w *kvSwarm) callEachOp() *Client {
	w.t.Helper()
	a, key := w.kv.Client(), "last"
	a.AskFirst(w.WaitForLeader())
	a.Put(key, "1")
	a.Put(key, "2")
	a.CAS(key, "1", "3")
	a.CAS(key, "2", "4")
	a.Append(key, "5")
	a.Get(key)
	return a
}

type kvSwarm struct {
	*swarm
	kv      *KV
	options SwarmOptions
	clients []*Client
	turn    int      // the number of clients that have had their turn
	ops     []string // to draw from
}

// clientsOfAKey is small, because the work of KV.Linearizable grows fast with the concurrent calls on a key.
const clientsOfAKey = 3

func (w *kvSwarm) key(client int) string { return fmt.Sprint("k", client/clientsOfAKey) }

// call gives the next n clients their turn. A client that still waits for an answer misses its turn.
func (w *kvSwarm) call(n int) {
	for range n {
		i := w.turn % len(w.clients)
		w.turn++
		a := w.clients[i]
		if a.call != nil && !a.call.Done() {
			w.try(moment, a.call.Done)
			continue
		}
		r := Request{Op: w.ops[w.rng.IntN(len(w.ops))], Key: w.key(i)}
		if r.Op != "get" {
			r.Value = fmt.Sprintf("[%d]", w.turn)
		}
		if r.Op == "cas" && a.call != nil {
			r.Compare = a.call.request.Value
		}
		a.AskFirst(w.pick(append(w.leaders(), w.pick(w.servers))))
		a.Start(r)
	}
}

// loseAnswers makes a client retry its next call until the faults end, while the other clients go on.
func (w *kvSwarm) loseAnswers() {
	if a := w.clients[w.turn%len(w.clients)]; len(w.clients) > 1 && !slices.ContainsFunc(w.clients, (*Client).deaf) {
		w.kv.LoseAnswersTo(a)
		w.load(1)
	}
}

// changeVoters asks for more voters, for fewer, or for others. It does not wait for the change.
func (w *kvSwarm) changeVoters() {
	for _, s := range w.Running() {
		voters := w.someVoters()
		if w.rng.IntN(3) == 0 {
			voters = append(voters, s.configuration.Voters...)
		}
		slices.Sort(voters)
		_ = s.ChangeConfiguration(slices.Compact(voters)...) // only a leader that is ready takes it
	}
}

func (w *kvSwarm) someVoters() []int {
	return Map(w.rng.Perm(len(w.servers))[:1+w.rng.IntN(len(w.servers))], func(i int) int { return i + 1 })
}

// waitForAnswers waits until all clients have their answers and all servers have the same data.
func (w *kvSwarm) waitForAnswers() {
	w.t.Helper()
	for _, a := range w.clients {
		if a.deaf() {
			w.kv.HearAgain(a)
		}
	}
	for _, a := range w.clients {
		if a.call != nil {
			a.call.Wait()
		}
	}
	data := w.kv.WaitDataEqual()
	for _, call := range w.kv.calls {
		r := call.request
		if r.Op != "append" || !slices.Contains(w.clients, call.client) {
			continue
		}
		switch n := strings.Count(data[r.Key], r.Value); {
		case n > 1 && !w.options.AtLeastOnce:
			w.failHarm(broke("Exactly once", "%v has appended %q to %s once, but the servers have executed the request %d times",
				call.client, r.Value, r.Key, n).
				want("the request is executed once"))
		case n == 0 && !slices.Contains(w.ops, "put"):
			w.kv.failKey(r.Key, broke("Durability", "%v was told that %q is appended to %s, but the servers hold %q", call.client, r.Value, r.Key, data[r.Key]).
				want("a value that contains %q", r.Value))
		}
	}
}
